-- Workflows that are retrying or keep failing. The workers' log, the console, its metrics and kesita
-- doctor all ask failing_workflows, so they agree with each other and follow the same settings.

-- An upgrade to schema version 11 needs these four tables alone; see also run_admission.sql. Workers and
-- clients lock them in both orders, so waiting for one while holding another would deadlock, and could
-- abort an application's transaction. It therefore takes all or none. If that keeps failing, as during an
-- autovacuum, which yields only to a waiter, the later statements wait for their locks one by one.
do $$
declare
    deadline constant timestamptz := clock_timestamp() + interval '10 s';
    has_journal boolean;
begin
    while to_regprocedure('workflow_coordination.admit_start()') is not null and clock_timestamp() < deadline loop
        begin
            has_journal := false;
            lock table dbos.workflow_status;
            has_journal := true;
            lock table workflow_coordination.wait, workflow_coordination.slow_step, workflow_coordination.declaration
                nowait;
            return;
        exception when lock_not_available then
            if not has_journal then
                raise; -- the migration pauses, and tries again
            end if;
        end;
        perform pg_sleep(0.05);
    end loop;
end
$$;

-- Check for the columns first, because adding one locks the table. The reader's login cannot read the
-- columns named error; see grant_rights.
do $$
begin
    if to_regclass('workflow_coordination.wait_retrying') is null then
        alter table workflow_coordination.wait add column if not exists error text;
        create index wait_retrying on workflow_coordination.wait (since) where kind = 'time';
    end if;
    if to_regclass('workflow_coordination.slow_step_retrying') is null then
        alter table workflow_coordination.slow_step
            add column if not exists error text, add column if not exists next_at timestamptz;
        create index slow_step_retrying on workflow_coordination.slow_step (workflow_id) where fault <> '';
    end if;
    if to_regclass('workflow_coordination.declaration_latest') is null then
        alter table workflow_coordination.declaration add column if not exists failure_settings jsonb;
        create index declaration_latest on workflow_coordination.declaration (declared_at) where not earlier;
    end if;
end
$$;

-- declare_failure_settings adds variables.Failures to an executor's declaration.
create or replace function workflow_coordination.declare_failure_settings(p_executor uuid, p_settings jsonb)
returns void language plpgsql security definer set search_path = pg_catalog, pg_temp as $$
begin
    perform workflow_coordination.hold_lease(p_executor);
    update workflow_coordination.declaration d set failure_settings = p_settings where d.executor_id = p_executor;
end
$$;

-- failure_settings returns the settings of the newest live worker or, if there is none, of the last
-- worker. Workers that are kept for an earlier version do not count.
create or replace function workflow_coordination.failure_settings(
    out percent integer, out minimum integer, out minutes integer, out show_errors boolean)
language plpgsql stable set search_path = pg_catalog, pg_temp set enable_seqscan = off set jit = off as $$
declare
    declared jsonb;
begin
    select d.failure_settings into declared
      from workflow_coordination.executor e,
           lateral (select * from workflow_coordination.declaration where executor_id = e.executor_id offset 0) d
     where e.state = 'active' and e.expires_at > now() and not d.earlier order by d.declared_at desc limit 1;
    if not found then
        select d.failure_settings into declared from workflow_coordination.declaration d
         where not d.earlier order by d.declared_at desc limit 1;
    end if;
    percent := coalesce(declared ->> 'percent', '25');
    minimum := coalesce(declared ->> 'minimum', '5');
    minutes := coalesce(declared ->> 'minutes', '10');
    show_errors := coalesce(declared ->> 'show_errors', 'false');
end
$$;

-- retry_candidates returns the workflows that may be retrying: the p_limit that paused last, and as
-- many that retry inside their workers. A null p_limit means all.
create or replace function workflow_coordination.retry_candidates(p_limit integer) returns text[]
language plpgsql stable security definer set search_path = pg_catalog, pg_temp
set enable_seqscan = off set enable_bitmapscan = off set jit = off as $$
begin
    return array(
        (select a.workflow_id from workflow_coordination.wait a where a.kind = 'time' order by a.since desc
          limit p_limit)
        union
        (select s.workflow_id from workflow_coordination.slow_step s where s.fault <> '' limit p_limit));
end
$$;

-- retry_of returns the step that a workflow is retrying, or no row. A step that has given up its slot
-- has a wait, which stays until the step is recorded. One that keeps its slot is reported as a slow
-- step. The report of a try that has run for Timing.LongTry has no fault, and overrides the wait.
create or replace function workflow_coordination.retry_of(p_workflow text)
returns table (name text, queue text, step text, try integer, fault text, error text,
               since timestamptz, noted_at timestamptz, next_at timestamptz)
language sql stable set search_path = pg_catalog, pg_temp as $$
    select coalesce(w.name, ''), coalesce(w.queue_name, ''), r.*
      from (select name, queue_name, status, executor_id, coalesce(started_at_epoch_ms, created_at) as claimed_ms
              from dbos.workflow_status where workflow_uuid = p_workflow offset 0) w,
           lateral (
               select a.step_name, (a.tries ->> 'Begun')::integer, a.tries ->> 'Fault' as fault, a.error,
                      least(a.since, a.until - make_interval(secs => (a.tries ->> 'Spent')::float8 / 1e9)),
                      a.since as noted_at, case when w.status <> 'PENDING' then a.until end
                 from (select * from workflow_coordination.wait where workflow_id = p_workflow offset 0) a
                where a.kind = 'time'
               union all
               select s.step, s.try - (not s.pausing)::integer, s.fault,
                      coalesce(s.error, (
                          select a.error from workflow_coordination.wait a where a.workflow_id = p_workflow)),
                      s.since, s.noted_at, s.next_at
                 from (select * from workflow_coordination.slow_step where workflow_id = p_workflow and fault <> ''
                       union all -- these have no index, and matter only if there is a wait to override
                       select * from workflow_coordination.slow_step where workflow_id = p_workflow and fault = ''
                          and (select a.kind = 'time' from workflow_coordination.wait a
                                where a.workflow_id = p_workflow)) s
                where w.status = 'PENDING'
                  and s.executor_id::text = w.executor_id and s.noted_at >= to_timestamp(w.claimed_ms / 1000.0)
               order by noted_at desc, fault desc limit 1) r
     where w.status in ('DELAYED', 'ENQUEUED', 'PENDING') and r.fault is distinct from ''
       and not exists (select from workflow_coordination.set_aside k
                        where k.workflow_id = p_workflow and k.returned_at is null offset 0)
$$;

-- retrying_steps is retry_of for many workflows and for the reader, and so without the error.
create or replace function workflow_coordination.retrying_steps(p_workflows text[])
returns table (workflow_id text, name text, queue text, step text, try integer, fault text,
               since timestamptz, noted_at timestamptz, next_at timestamptz)
language plpgsql stable security definer set search_path = pg_catalog, pg_temp
set enable_seqscan = off set jit = off as $$
begin
    return query select i.id, r.name, r.queue, r.step, r.try, r.fault, r.since, r.noted_at, r.next_at
                   from unnest(p_workflows) i (id), workflow_coordination.retry_of(i.id) r;
end
$$;

-- shown_errors returns the errors of those workflows that have failed or are retrying, provided that
-- the workers allow it. It is the reader's only way to the text of an error.
create or replace function workflow_coordination.shown_errors(p_workflows text[]) returns jsonb
language plpgsql stable security definer set search_path = pg_catalog, pg_temp
set enable_seqscan = off set jit = off as $$
begin
    if not (workflow_coordination.failure_settings()).show_errors then
        return null;
    end if;
    return (select jsonb_object_agg(i.id, left(coalesce(workflow_coordination.workflow_error(i.id),
                       (select r.error from workflow_coordination.retry_of(i.id) r), ''), 2000))
              from unnest(p_workflows) i (id));
end
$$;

-- has_only_panicked reports whether a workflow is quarantined for a panic that its worker caught. Its
-- workers must have put it back themselves after each of its attempts, so it has crashed none of them.
create or replace function workflow_coordination.has_only_panicked(p_workflow text) returns boolean
language plpgsql stable security definer set search_path = pg_catalog, pg_temp
set enable_seqscan = off set jit = off as $$
begin
    return exists (
        with move as materialized (select * from workflow_coordination.takeover t where t.workflow_id = p_workflow)
        select from (select status, recovery_attempts from dbos.workflow_status
                      where workflow_uuid = p_workflow offset 0) w,
                    workflow_coordination.set_aside s, workflow_coordination.failure f
         where w.status = 'MAX_RECOVERY_ATTEMPTS_EXCEEDED'
           and s.workflow_id = p_workflow and s.reason = 'attempts_exhausted'
           and f.workflow_id = p_workflow and starts_with(f.fault, 'panic: ')
           and (select m.cause = 'stray' from move m order by m.takeover_id desc limit 1)
           and w.recovery_attempts <= (
                   select count(*) from move m
                    where m.cause = 'stray' and m.refund = 0
                      and m.takeover_id > all (
                              select r.takeover_id from move r where r.action in ('retried', 'granted'))));
end
$$;

-- has_timed_out reports whether a workflow was cancelled at its deadline. The second allows for a worker's clock.
create or replace function workflow_coordination.has_timed_out(p_status text, p_ended_ms bigint, p_deadline_ms bigint)
returns boolean language sql immutable set search_path = pg_catalog, pg_temp as $$
    select p_status = 'CANCELLED' and p_deadline_ms between 1 and p_ended_ms + 1000
$$;

-- recent_ends returns the last 10,000 workflows that ended within p_window. failed is null for one that
-- says nothing about the service's health, such as one that was cancelled on request, or a failure that was forked.
create or replace function workflow_coordination.recent_ends(p_window interval)
returns table (name text, ended_at timestamptz, failed boolean)
language plpgsql stable set search_path = pg_catalog, pg_temp
set enable_seqscan = off set enable_sort = off set jit = off as $$
declare
    after_ms constant bigint := extract(epoch from now() - p_window) * 1000;
    own constant text := (select a.application_name from workflow_coordination.application a);
begin
    return query
    select coalesce(w.name, ''), to_timestamp(w.completed_at / 1000.0),
           case when w.application_name <> own or w.workflow_uuid like 'kesita-probe-%' then null
                when w.status = 'SUCCESS' then false
                when w.was_forked_from and exists (
                     select from dbos.workflow_status k
                      where k.forked_from = w.workflow_uuid and (k.status <> 'CANCELLED') is true offset 0) then null
                when w.status = 'ERROR'
                  or workflow_coordination.has_timed_out(w.status, w.completed_at, w.workflow_deadline_epoch_ms)
                then true
                when w.status = 'MAX_RECOVERY_ATTEMPTS_EXCEEDED'
                then nullif(workflow_coordination.has_only_panicked(w.workflow_uuid), false) end
      from dbos.workflow_status w where w.completed_at > after_ms order by w.completed_at desc limit 10000;
end
$$;

-- failing_workflows returns each name whose failed and retrying workflows reach both thresholds. total
-- also counts those that succeeded. If more workflows ended in the window than recent_ends returns,
-- the window is shortened, for the retrying workflows too, so that their share is not overstated.
--
-- An incident may be older than the window. So since looks back a day, for the failure from which on
-- the failures exceed their allowed share by most. That passes over isolated failures before it.
create or replace function workflow_coordination.failing_workflows()
returns table (name text, failed bigint, retrying bigint, total bigint, since timestamptz)
language plpgsql stable security definer set search_path = pg_catalog, pg_temp set jit = off as $$
declare
    settings constant record := workflow_coordination.failure_settings();
begin
    return query
    with ended as materialized (
        select * from workflow_coordination.recent_ends(make_interval(mins => settings.minutes))
    ), counted as (
        select x.name, count(*) filter (where x.failed) as failed, count(*) filter (where x.retrying) as retrying,
               count(*) as total, min(x.at) filter (where x.retrying) as first_retry,
               min(x.at) filter (where x.failed) as first_failure
          from (select e.name, e.ended_at as at, e.failed, false as retrying from ended e where e.failed is not null
                union all
                select r.name, r.since, false, true
                  from workflow_coordination.retrying_steps(workflow_coordination.retry_candidates(10000)) r
                 where r.noted_at >= (select case when count(*) < 10000 then '-infinity' else min(e.ended_at) end
                                        from ended e)) x
         group by x.name
    ), onset as materialized ( -- it is read only during an incident
        select distinct on (x.name) x.name, x.ended_at
          from (select e.*, sum(100 * e.failed::integer - settings.percent)
                                over (partition by e.name order by e.ended_at desc) as excess
                  from workflow_coordination.recent_ends(interval '1 day') e) x
         where x.failed and x.excess >= 0 order by x.name, x.excess desc, x.ended_at
    )
    select c.name, c.failed, c.retrying, c.total,
           coalesce(least(c.first_retry, (select o.ended_at from onset o where o.name = c.name and c.failed > 0)),
                    c.first_failure)
      from counted c
     where c.failed + c.retrying >= settings.minimum and 100 * (c.failed + c.retrying) >= settings.percent * c.total;
end
$$;
