-- Queues: setting their limits, enforcing the limits on claims, and observing queues for the
-- monitor.

-- count_claim is a trigger that keeps two transactions from claiming concurrently from one limited
-- queue.
--
-- The SDK counts the running workflows in its snapshot, and relies on concurrent claims colliding
-- on the queue's first row. They do not collide if another row has moved to the front in between
-- (after a takeover, or by priority), or if they serve different versions during a deployment. Both
-- would then fill the same free slot. With this trigger, the later claim fails with 55P03 or 40001,
-- which the SDK expects and retries.
--
-- A queue that only has a limit per worker is claimed from in READ COMMITTED, and is not affected.
-- Partitions are counted separately only if the queue has no overall limit, because a workflow may
-- have a partition key in any queue.
-- Locks: the row of the queue or partition, FOR UPDATE NOWAIT.
create or replace function workflow_coordination.count_claim() returns trigger
language plpgsql security definer set search_path = pg_catalog, pg_temp as $$
declare
    part text := coalesce(new.queue_partition_key, '');
    counted boolean;
begin
    if new.queue_name is null or current_setting('transaction_isolation') = 'read committed' then
        return null;
    end if;
    if part <> '' and exists (select from dbos.queues q where q.name = new.queue_name
                                 and (q.concurrency is not null or q.rate_limit_max is not null)
                                 and (not q.partition_queue or q.partition_concurrency is not null
                                      or q.partition_worker_concurrency is not null
                                      or q.partition_rate_limit_max is not null)) then
        part := '';
    end if;
    select c.xmin = pg_current_xact_id()::xid into counted from workflow_coordination.queue_claim c
     where c.queue_name = new.queue_name and c.partition_key = part for update nowait;
    if counted then
        return null; -- this transaction has already counted its claim
    end if;
    insert into workflow_coordination.queue_claim as c (queue_name, partition_key, claims)
    values (new.queue_name, part, 1)
    on conflict (queue_name, partition_key) do update set claims = c.claims + 1, claimed_at = clock_timestamp();
    return null;
end
$$;

-- is_queue_full returns whether a partitioned queue is paused, or has reached a limit that all its partitions share,
-- so that polling any of them would claim nothing. A queue that has no limit named partition_* applies all limits to
-- each partition.
create or replace function workflow_coordination.is_queue_full(p_queue text) returns boolean
language plpgsql security definer set search_path = pg_catalog, pg_temp set enable_seqscan = off set jit = off as $$
begin
    if exists (select from workflow_coordination.paused_queue p where p.queue_name = p_queue) then
        return true;
    end if;
    -- The rate does not apply to a workflow that has been admitted; see run_admission.sql.
    if exists (select from workflow_coordination.recent_start r where r.queue_name = p_queue)
       and (select l.used >= l.allowed from workflow_coordination.start_limits(p_queue, null) l where l.kind = 'rate')
       and not exists (select from dbos.workflow_status w
                        where w.queue_name = p_queue and w.status = 'ENQUEUED' and w.priority < 0) then
        return true;
    end if;
    return exists (
        select from dbos.queues q, workflow_coordination.application a
         where q.name = p_queue and num_nonnulls(q.partition_concurrency, q.partition_worker_concurrency,
                                                 q.partition_rate_limit_max) > 0
           and (q.concurrency is not null and q.concurrency <= (
                    select count(*) from dbos.workflow_status w
                     where w.queue_name = p_queue and w.status = 'PENDING' and w.application_name = a.application_name)
                or q.rate_limit_max is not null and q.rate_limit_max <= (
                    select count(*) from dbos.workflow_status w
                     where w.queue_name = p_queue and w.rate_limited and w.status not in ('ENQUEUED', 'DELAYED')
                       and w.application_name = a.application_name
                       and w.started_at_epoch_ms
                           > ((extract(epoch from now()) - q.rate_limit_period_sec) * 1000)::bigint)));
end
$$;

-- newest_limits returns, for each queue that a live worker has declared, the limits of the newest such configuration.
create or replace function workflow_coordination.newest_limits()
returns table (name text, limits jsonb, per_partition integer)
language plpgsql set search_path = pg_catalog, pg_temp set enable_seqscan = off set jit = off as $$
begin
    return query
    select distinct on (c.key) c.key, c.value, (l.configuration -> 'partitions' ->> c.key)::integer
      from workflow_coordination.executor e join workflow_coordination.queue_limit l using (executor_id)
           left join workflow_coordination.declaration d using (executor_id), jsonb_each(l.configuration -> 'limits') c
     where e.state = 'active' and e.expires_at > clock_timestamp()
     order by c.key, d.earlier is true, l.rank desc, 3;
end
$$;

drop function if exists workflow_coordination.partition_queues();

-- partition_queues sets the limit per partition of each queue that any configuration has ever
-- partitioned. The newest configuration with a live worker decides, and it may have no such limit.
--
-- From a partitioned queue the SDK claims only workflows that have a partition key, so those
-- without one get the key '-'. No index finds them. So the backlog is searched only if p_thorough
-- is set, or if there is one at an end of the queue.
create or replace function workflow_coordination.partition_queues(p_thorough boolean) returns void
language plpgsql set search_path = pg_catalog, pg_temp set enable_seqscan = off set jit = off as $$
declare
    due record;
begin
    for due in select * from workflow_coordination.newest_limits() loop
        update dbos.queues q
           set partition_concurrency = due.per_partition, partition_queue = due.per_partition is not null
         where q.name = due.name and q.partition_concurrency is distinct from due.per_partition
           and exists (select from workflow_coordination.queue_limit o
                        where o.configuration -> 'partitions' ? q.name offset 0);
        continue when due.per_partition is null;
        continue when not p_thorough
                  and not exists (select from workflow_coordination.partitions_at_ends(due.name) p where p is null);
        update dbos.workflow_status w set queue_partition_key = '-' where w.workflow_uuid = any (array(
            select k.workflow_uuid from dbos.workflow_status k
             where k.status = 'ENQUEUED' and k.queue_name = due.name and k.queue_partition_key is null
             limit 10000 for no key update skip locked));
        if found then
            perform workflow_coordination.mark_partition(due.name, '-');
        end if;
    end loop;
end
$$;

drop function if exists workflow_coordination.limit_queues(uuid, jsonb, float8);

-- limit_queues records this executor's configuration on its first call. Each call then sets every
-- queue to the limit of the newest configuration that has a live executor. A configuration keeps
-- the rank of its first start, so an old replica does not become the newest by restarting. Workers
-- that are kept for earlier work come last, because after a rollback theirs is the newest.
--
-- A value of p_limits is {"global": 8, "worker": 2}, or one number for both limits. It may also have
-- the keys "rate", "period" and "open"; see limit_starts.
--
-- It also promotes the current version. Workers of every release call this function at launch and
-- then periodically, so the promotion also works after a rollback to an older release.
-- Locks: the rows of the queues that it changes. Usually it writes nothing.
create or replace function workflow_coordination.limit_queues(
    p_executor uuid, p_limits jsonb, p_poll_sec float8, p_partitions jsonb default null)
returns void
language plpgsql security definer set search_path = pg_catalog, pg_temp as $$
declare
    due record;
    launches boolean;
    thorough boolean;
begin
    insert into workflow_coordination.queue_limit (executor_id, configuration, rank)
    select p_executor, own, (select coalesce(min(l.rank) filter (where l.configuration = own), max(l.rank) + 1, 1)
                               from workflow_coordination.queue_limit l)
      from workflow_coordination.executor e,
           jsonb_strip_nulls(
               jsonb_build_object('limits', p_limits, 'poll', p_poll_sec, 'partitions', nullif(p_partitions, '{}'),
                                                'release', array[e.application_version, e.build_version,
                                                                 e.build_revision])) own
     where e.executor_id = p_executor and (e.worker_login = session_user or e.any_login)
       and not exists (select from workflow_coordination.queue_limit l where l.executor_id = p_executor);
    launches := found;
    -- A worker searches whole backlogs when it launches, and in the last seconds of each ten minutes of its life.
    thorough := launches or (select extract(epoch from now() - e.registered_at) % 600 > 594
                               from workflow_coordination.executor e where e.executor_id = p_executor) is true;
    if launches or exists (
        select from dbos.queues q where coalesce(q.rate_limit_max, q.partition_rate_limit_max) is not null)
       or (select l.configuration @? '$.limits.* ? (@.rate > 0 || @.open > 0)' from workflow_coordination.queue_limit l
            where l.executor_id = p_executor) then
        perform workflow_coordination.limit_starts();
    end if;
    if launches or exists (select from dbos.queues q where q.partition_queue)
       or (select l.configuration ? 'partitions' from workflow_coordination.queue_limit l
            where l.executor_id = p_executor) then
        perform workflow_coordination.partition_queues(thorough);
        perform workflow_coordination.search_partitions(q.name, thorough) from dbos.queues q
          where q.partition_rate_limit_period_sec = 0.001;
    end if;
    for due in
        select n.* from (select distinct on (c.key) c.key as name,
                                coalesce(c.value -> 'global', c.value)::integer as places,
                                coalesce(c.value -> 'worker', c.value)::integer as worker_places,
                                (l.configuration -> 'poll')::float8 as poll
                           from workflow_coordination.executor e
                                join workflow_coordination.queue_limit l using (executor_id)
                                left join workflow_coordination.declaration d using (executor_id),
                                jsonb_each(l.configuration -> 'limits') c
                          where e.state = 'active' and e.expires_at > clock_timestamp()
                          order by c.key, d.earlier is true, l.rank desc, places, worker_places, poll) n
                                join dbos.queues q using (name)
         where (q.concurrency, q.worker_concurrency, q.polling_interval_sec)
               is distinct from (n.places, n.worker_places, n.poll) order by n.name
    loop
        update dbos.queues q set concurrency = due.places, worker_concurrency = due.worker_places,
               polling_interval_sec = due.poll where q.name = due.name;
    end loop;
    perform workflow_coordination.promote_current_version();
end
$$;

drop function if exists workflow_coordination.observe_queues(uuid, text[], bigint),
    workflow_coordination.head_locked(uuid, text, bigint);

-- runs_in_queue counts the runs of an executor's process that occupy a slot of a queue.
--
-- A run keeps its slot in the process even if its row is cancelled, resumed or deleted, and such a
-- row no longer shows the queue. So every run counts, with two exceptions: the only run of a claim
-- from another registered queue, and a run that the SDK started without a queue.
create or replace function workflow_coordination.runs_in_queue(p_executor uuid, p_queue text, p_running text[])
returns bigint language plpgsql stable set search_path = pg_catalog, pg_temp as $$
declare
    others constant text[] := array(select q.name from dbos.queues q where q.name <> p_queue);
begin
    return (select coalesce(sum(r.runs), 0) from (select id, count(*) as runs from unnest(p_running) id group by id) r
             where (select w.status = 'PENDING' and (w.queue_name is null
                           or r.runs = 1 and w.executor_id = p_executor::text and w.queue_name = any (others))
                      from dbos.workflow_status w where w.workflow_uuid = r.id) is not true);
end
$$;

-- observe_queues returns a journal.Observation for each name in p_queues. p_running lists the runs in
-- the executor's process. It locks no rows, and reads the next 1000 workflows of each queue. With
-- p_skip_empty, it does not count the used slots of a queue in which nothing waits.
create or replace function workflow_coordination.observe_queues(
    p_executor uuid, p_queues text[], p_running text[], p_skip_empty boolean default false)
returns table (queue text, backlog bigint, more boolean, capacity bigint, poll interval)
language plpgsql stable security definer set search_path = pg_catalog, pg_temp
set enable_seqscan = off set enable_bitmapscan = off set enable_sort = off set max_parallel_workers_per_gather = 0
set jit = off as $$
declare
    latest text := (select v.name from workflow_coordination.known_versions() v order by v.timestamp_ms desc limit 1);
begin
    return query
    select n.name, head.own, head.seen = 1000,
           least(case when head.count_slots and q.concurrency is not null then q.concurrency - (
                     select count(*) from dbos.workflow_status w where w.status = 'PENDING' and w.queue_name = n.name)
                 end,
                 case when head.count_slots and q.worker_concurrency is not null
                      then q.worker_concurrency - workflow_coordination.runs_in_queue(p_executor, n.name, p_running)
                 end,
                 (select 0 from workflow_coordination.paused_queue p where p.queue_name = n.name)),
           make_interval(secs => coalesce(q.polling_interval_sec, 1))
      from workflow_coordination.executor e, unnest(p_queues) n (name) left join dbos.queues q on q.name = n.name,
           lateral (
           select count(*) as seen, count(*) > 0 or not p_skip_empty as count_slots,
                  count(*) filter (where coalesce(w.application_version, latest) = e.application_version
                                     and coalesce(w.application_name, e.application_name) = e.application_name) as own
             from (select s.application_name, s.application_version from dbos.workflow_status s
                    where s.status = 'ENQUEUED' and s.queue_name = n.name order by s.priority, s.created_at
                    limit 1000) w) head
     where e.executor_id = p_executor;
end
$$;
