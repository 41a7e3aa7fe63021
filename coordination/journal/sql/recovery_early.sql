-- The early takeover. A worker has seen a peer's sessions end, or has heard nothing from it (see
-- lease.Peers), and ends its lease before it would expire. This is a guess, which the fence makes
-- safe. Locks are taken in the order of recovery_takeover.sql.

-- on_last_attempt returns those of the claimed workflows that the loss of their worker would quarantine.
create or replace function workflow_coordination.on_last_attempt(
    p_workflows text[], p_max_attempts integer, p_claim_ceiling integer) returns text[]
language sql stable set search_path = pg_catalog, pg_temp as $$
    -- Few have used more than one attempt or have a refund, and only those need a verdict.
    with retried as (
        select id from unnest(p_workflows) id
         where (select w.recovery_attempts from dbos.workflow_status w where w.workflow_uuid = id)
               >= least(2, p_max_attempts, p_claim_ceiling)
            or exists (select from workflow_coordination.takeover t where t.workflow_id = id and t.refund > 0 offset 0)
    )
    select array(select v.workflow_id from workflow_coordination.assess_claims(
                        array(table retried), null, p_max_attempts, p_claim_ceiling) v
                  where v.reason in ('attempts_exhausted', 'claim_ceiling'))
$$;

-- expire_early ends the lease of a peer of p_own, and returns whether it did. It does not if the peer
-- is in a call that must not be repeated, or has a workflow that the takeover would quarantine. No
-- workflow is quarantined because of a guess.
-- Locks: the peer's lease FOR NO KEY UPDATE, SKIP LOCKED. That conflicts with note_phase() and with a
-- renewal, but not with the peer's open writes.
create or replace function workflow_coordination.expire_early(
    p_own workflow_coordination.executor, p_lost uuid, p_max_attempts integer, p_claim_ceiling integer)
returns boolean
language plpgsql set search_path = pg_catalog, pg_temp as $$
begin
    perform from workflow_coordination.executor e
      where e.executor_id = p_lost and e.state = 'active'
        and (e.application_name, e.application_version) = (p_own.application_name, p_own.application_version)
        and e.vanished is null
        and e.phase % 2 = 0
        and workflow_coordination.on_last_attempt(array(select c.workflow_id
                from workflow_coordination.own_claims(p_lost) c), p_max_attempts, p_claim_ceiling) = '{}'
        for no key update of e skip locked;
    if found then
        update workflow_coordination.executor e set expires_at = least(e.expires_at, now()), vanished = 'gone'
         where e.executor_id = p_lost;
    end if;
    return found;
end
$$;

-- recover_vanished takes over an executor whose sessions have ended. It does nothing and returns no
-- row if the executor has a session again, or if expire_early declines.
-- Locks: as in recover_executor.
create or replace function workflow_coordination.recover_vanished(
    p_scanner uuid, p_lost uuid, p_max_attempts integer, p_claim_ceiling integer)
returns table (outcome text, cause text, reenqueued integer, held integer, quarantined text[], last_chance text[],
               probes_removed integer)
language plpgsql security definer set search_path = pg_catalog, pg_temp set enable_seqscan = off set jit = off as $$
declare
    own constant workflow_coordination.executor := workflow_coordination.hold_lease(p_scanner);
begin
    perform from workflow_coordination.executor e
      where e.executor_id = p_lost
        and not exists (select from pg_stat_get_activity(null) s where s.application_name = 'kesita:' || p_lost)
        for update of e skip locked;
    if found and workflow_coordination.expire_early(own, p_lost, p_max_attempts, p_claim_ceiling) then
        return query select *
                       from workflow_coordination.recover_executor(p_scanner, p_lost, p_max_attempts, p_claim_ceiling);
    end if;
end
$$;

-- expire_silent ends the lease of an executor that has fallen silent, if that executor allows it, and
-- returns whether it did. An idle executor keeps its lease, because there is nothing to take over. The takeover is a
-- second transaction, because the caller must first end the executor's sessions, and their open writes with them.
-- Locks: the scanner's lease FOR KEY SHARE, then as in expire_early.
create or replace function workflow_coordination.expire_silent(
    p_scanner uuid, p_lost uuid, p_max_attempts integer, p_claim_ceiling integer) returns boolean
language plpgsql security definer set search_path = pg_catalog, pg_temp set enable_seqscan = off set jit = off as $$
declare
    own constant workflow_coordination.executor := workflow_coordination.hold_lease(p_scanner);
begin
    if not exists (select from workflow_coordination.executor e
                    where e.executor_id = p_lost and e.silence_ms is not null)
       or workflow_coordination.is_idle(p_lost) then
        return false;
    end if;
    return workflow_coordination.expire_early(own, p_lost, p_max_attempts, p_claim_ceiling);
end
$$;

-- refund_false_takeovers gives back the attempts that workflows lost in the early takeover of an
-- executor that turned out to be alive.
-- Locks: the caller's lease, that executor's lease, then its former workflows. If another session
-- has locked one of the last two, the refund is left to a later call.
create or replace function workflow_coordination.refund_false_takeovers(p_scanner uuid) returns void
language plpgsql security definer set search_path = pg_catalog, pg_temp as $$
declare
    alive uuid;
    owed text[];
begin
    for alive in
        select e.executor_id from workflow_coordination.executor e
         where e.vanished = 'returned' and e.state = 'revoked'
           and e.application_version = (
                   select o.application_version from workflow_coordination.executor o where o.executor_id = p_scanner)
    loop
        perform workflow_coordination.hold_lease(p_scanner);
        perform from workflow_coordination.executor e where e.executor_id = alive and e.vanished = 'returned'
            for no key update nowait;
        continue when not found;
        owed := array(select w.workflow_uuid from dbos.workflow_status w
                       where w.workflow_uuid = any (array(select t.workflow_id from workflow_coordination.takeover t
                                                           where t.lost_executor = alive and t.cause in ('expired',
                                                                     'revoked') and t.refund = 0))
                         and w.status in ('ENQUEUED', 'PENDING', 'DELAYED')
                         and w.recovery_attempts > (w.status = 'PENDING')::integer
                         for no key update nowait);
        perform workflow_coordination.note_move(owed, 'stray', 'acquitted', p_scanner, 1);
        update dbos.workflow_status w set recovery_attempts = w.recovery_attempts - 1
         where w.workflow_uuid = any (owed);
        update workflow_coordination.executor e set vanished = 'refunded' where e.executor_id = alive;
    end loop;
exception when lock_not_available then
    return;
end
$$;
