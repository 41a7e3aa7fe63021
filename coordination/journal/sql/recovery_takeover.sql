-- Takeovers. A live worker revokes the lease of a lost one and moves the first batch of its
-- workflows, in one transaction. A scan calls recovery_candidates to find lost executors, and then
-- recover_executor for each of them, until a batch is not full.
--
-- Locks are always taken in this order: the caller's lease, the lost executor's lease, the
-- workflows' rows.
--
-- The functions here disable sequential scans, hash joins and merge joins. They need only a few
-- rows that an index can find (unfinished work, active executors, a primary key), and a plan must
-- never read all finished workflows instead, whatever the statistics say.

-- probe_queue returns the name of an executor's private queue, which is also the ID of its probe.
create or replace function workflow_coordination.probe_queue(p_executor uuid) returns text
language sql immutable set search_path = pg_catalog, pg_temp as $$
    select 'kesita-probe-' || p_executor
$$;

-- remove_probe deletes an executor's private queue and the records of its probe. If another session
-- has locked either of them, it deletes nothing, and the next scan tries again.
create or replace function workflow_coordination.remove_probe(p_executor uuid) returns integer
language plpgsql security definer set search_path = pg_catalog, pg_temp as $$
declare
    probe text := workflow_coordination.probe_queue(p_executor);
    removed integer;
begin
    perform from dbos.workflow_status w where w.workflow_uuid = probe for update nowait;
    perform from dbos.queues q where q.name = probe for update nowait;
    delete from dbos.workflow_status w where w.workflow_uuid = probe;
    get diagnostics removed = row_count;
    delete from dbos.workflow_input i where i.workflow_uuid = probe;
    delete from dbos.workflow_output o where o.workflow_uuid = probe;
    delete from dbos.operation_outputs p where p.workflow_uuid = probe;
    delete from dbos.queues q where q.name = probe;
    return removed;
exception when lock_not_available then
    return 0;
end
$$;

-- recovery_candidates returns at most p_limit executors of the scanner's application that need a
-- takeover:
--
--   - those whose lease has expired, or was granted on another server, unless is_spared() says otherwise;
--   - those that have ended but still own pending work or a private queue, because their takeover has
--     further batches or met a locked row, or because a frozen process made a late claim.
--
-- They may have any version. A queue's slots are shared by all versions, so the claims of a version
-- that has no worker left would otherwise keep the others from running.
--
-- The order is random, so that executors whose takeover keeps failing cannot starve the others.
create or replace function workflow_coordination.recovery_candidates(p_scanner uuid, p_limit integer) returns setof uuid
language plpgsql security definer set search_path = pg_catalog, pg_temp
set enable_seqscan = off set enable_hashjoin = off set enable_mergejoin = off set jit = off as $$
declare
    own workflow_coordination.executor;
begin
    perform workflow_coordination.check_lease(p_scanner);
    select * into own from workflow_coordination.executor e where e.executor_id = p_scanner;
    return query
    with owner as materialized (
        select w.executor_id as id from dbos.workflow_status w
         where w.status = 'PENDING' and w.workflow_uuid <> '' and w.application_name = own.application_name
           and (w.started_at_epoch_ms is not null or w.queue_name is null
                or not workflow_coordination.is_set_aside(w.workflow_uuid))
        union
        select substr(q.name, 14) from dbos.queues q where q.name like 'kesita-probe-%'
    ), lost as (
        select e.* from workflow_coordination.executor e
         where e.state <> 'active'
           and e.executor_id = any (array(select workflow_coordination.executor_of(o.id) from owner o))
        union all
        select e.* from workflow_coordination.executor e
         where e.state = 'active' and (e.expires_at <= clock_timestamp() or e.timeline <> own.timeline)
           and not workflow_coordination.is_spared(own, e)
    )
    select l.executor_id from lost l
     where l.application_name = own.application_name
     order by random() limit p_limit;
end
$$;

-- recover_executor takes over one executor. p_scanner is the worker that does so, or null for the
-- owner of the database.
--
-- Which workflows lose an attempt depends on how the executor ended. After a clean stop, none does.
-- If it exited by itself and named culprits, only those do. None does if it met an outage of the
-- database. Otherwise the cause is unknown; see assess_claims.
--
-- One call moves at most 1000 workflows, the oldest first; package bulk has the same number. The
-- rest stay pending under the ended lease, where any peer finds them, and are judged by the same facts.
--
-- The workflows keep their version, whatever that of the scanner. After a stop, they go to the newest
-- workers; see recovery_stop.sql.
--
-- The outcome is recovered, alive, busy or connected. Busy means that another scanner or an open write
-- of the lost executor has locked its row, or that it belongs to another application. Connected means
-- that it can still write, because one of its admitted sessions has not ended; see disconnect().
-- Locks: the scanner's lease FOR KEY SHARE, then the lost lease and its workflows, both SKIP
-- LOCKED. A later scan moves what was skipped.
create or replace function workflow_coordination.recover_executor(
    p_scanner uuid, p_lost uuid, p_max_attempts integer, p_claim_ceiling integer)
returns table (outcome text, cause text, reenqueued integer, held integer, quarantined text[], last_chance text[],
               probes_removed integer)
language plpgsql security definer set search_path = pg_catalog, pg_temp
set enable_seqscan = off set enable_hashjoin = off set enable_mergejoin = off set enable_sort = off
set enable_bitmapscan = off set jit = off as $$
declare
    batch_size constant integer := 1000;
    by_owner constant boolean := p_scanner is null and pg_has_role(session_user, current_user, 'USAGE');
    own workflow_coordination.executor;
    lost workflow_coordination.executor;
    pending text[];
    blamed text[];
    spared text[] := '{}';
begin
    if not by_owner then
        own := workflow_coordination.hold_lease(p_scanner);
    end if;
    select * into lost from workflow_coordination.executor e
     where e.executor_id = p_lost
       and (by_owner or e.application_name = own.application_name)
       for update skip locked;
    reenqueued := 0; held := 0; quarantined := '{}'; last_chance := '{}'; probes_removed := 0; outcome := 'busy';
    if lost.executor_id is null then
        select e.state into cause from workflow_coordination.executor e
         where e.executor_id = p_lost and e.state = 'revoked'; -- a peer is moving a later batch
        return next; return;
    end if;
    cause := lost.state;
    if lost.state = 'active' and lost.expires_at > clock_timestamp()
       and (lost.timeline = workflow_coordination.timeline()) is not false
       or not by_owner and workflow_coordination.is_spared(own, lost) then
        outcome := 'alive'; return next; return;
    end if;
    if lost.admits_sessions and (lost.state <> 'revoked' or lost.disconnected_at is null)
       and not workflow_coordination.disconnect(lost) then
        outcome := 'connected'; return next; return;
    end if;
    if lost.state = 'active' then
        cause := 'expired';
        update workflow_coordination.executor e
           set state = 'revoked', revoked_at = clock_timestamp(), revoked_by = p_scanner
         where e.executor_id = p_lost;
    end if;
    probes_removed := workflow_coordination.remove_probe(p_lost);
    -- Locking rechecks each row, so a workflow that has finished in the meantime is left alone.
    -- This is not a key lock, so it does not conflict with a session that is writing a message, an
    -- event or a stream for the workflow.
    pending := array(
        select w.workflow_uuid from dbos.workflow_status w
         where w.status = 'PENDING' and w.executor_id = p_lost::text
           and w.workflow_uuid not in ('', workflow_coordination.probe_queue(p_lost))
           and (w.started_at_epoch_ms is not null or not workflow_coordination.is_set_aside(w.workflow_uuid))
           and w.application_name = lost.application_name
         order by w.created_at limit batch_size
           for no key update skip locked);
    blamed := case when cause = 'released' or lost.culprits is null and workflow_coordination.met_outage(lost) then '{}'
        else lost.culprits end;
    if lost.vanished = 'refunded' then -- it was alive, and the earlier batches have got their attempts back
        blamed := coalesce(blamed, '{}');
    elsif cardinality(pending) = batch_size and blamed = '{}' and lost.culprits is null then
        -- The peer that witnessed the outage may be gone before the next batch.
        update workflow_coordination.executor e set culprits = '{}' where e.executor_id = p_lost;
    end if;
    -- A lease that was ended by a guess costs no last attempt. The guess was made only because there
    -- was none to lose, but a write that had been admitted may have changed that since.
    if lost.vanished is not null and blamed is null then
        spared := workflow_coordination.on_last_attempt(pending, p_max_attempts, p_claim_ceiling);
        pending := array(select unnest(pending) except select unnest(spared));
    end if;
    select count(*) filter (where j.action = 'reenqueued'), count(*) filter (where j.action = 'held'),
           coalesce(array_agg(j.workflow_id) filter (where j.action = 'quarantined'), '{}'),
           coalesce(array_agg(j.workflow_id) filter (where j.is_last_chance), '{}')
      into reenqueued, held, quarantined, last_chance
      from (select * from workflow_coordination.judge_claims(pending, blamed, cause, p_scanner, p_max_attempts,
                                                             p_claim_ceiling)
            union all
            select * from workflow_coordination.judge_claims(spared, '{}', cause, p_scanner, p_max_attempts,
                                                             p_claim_ceiling) where spared <> '{}') j;
    outcome := 'recovered';
    return next;
end
$$;
