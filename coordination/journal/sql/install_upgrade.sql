-- Schema version 1 had one table for each kind of work that is set aside, and one for refunded
-- attempts. This migrates their content and drops them.
do $$
declare
    one record;
begin
    if to_regclass('workflow_coordination.suspect') is null then
        return;
    end if;
    update workflow_coordination.takeover t set refund = f.refunds from workflow_coordination.claim_refund f
     where t.takeover_id = (select max(n.takeover_id) from workflow_coordination.takeover n where n.workflow_id = f.workflow_id);
    insert into workflow_coordination.set_aside
           (workflow_id, kind, reason, since, workflow_name, queue_name, deduplication_id, signalled_at, settled_at, settle_failures)
    select workflow_id, 'quarantined', reason, quarantined_at, workflow_name, queue_name, deduplication_id, signalled_at, settled_at, settle_failures
      from workflow_coordination.quarantine;
    for one in
        select p.workflow_id as id, 'parked' as kind, 'unknown_workflow' as reason, 'stray' as cause, p.parked_at as since,
               coalesce(nullif(p.queue_name, ''), '_dbos_internal_queue') as queue, coalesce(p.deduplication_id, w.deduplication_id) as deduplication
          from workflow_coordination.parked p join dbos.workflow_status w on w.workflow_uuid = p.workflow_id and w.queue_name = 'kesita-parked'
        union all
        select s.workflow_id, 'held', 'lost_workers', 'revoked', s.held_at, w.queue_name, w.deduplication_id
          from workflow_coordination.suspect s join dbos.workflow_status w on w.workflow_uuid = s.workflow_id and w.status = 'PENDING'
         where s.released_at is null
           and not exists (select from workflow_coordination.executor e where e.executor_id::text = w.executor_id and e.state = 'active')
         order by since, id
    loop
        -- In version 1 a parked workflow gave up its deduplication ID. It gets the ID back unless
        -- another workflow has taken it.
        update dbos.workflow_status w set queue_name = one.queue, deduplication_id = (select one.deduplication where not exists (
               select from dbos.workflow_status o where o.queue_name = one.queue and o.deduplication_id = one.deduplication and o.workflow_uuid <> one.id))
         where w.workflow_uuid = one.id and w.status in ('ENQUEUED', 'PENDING');
        continue when not found;
        perform workflow_coordination.move_work(array[one.id], one.cause, one.kind, null, 0, one.reason);
        update workflow_coordination.set_aside s set since = one.since where s.workflow_id = one.id;
    end loop;
    insert into workflow_coordination.set_aside (workflow_id, kind, reason, since, returned_at)
    select workflow_id, 'held', 'lost_workers', held_at, released_at from workflow_coordination.suspect where released_at is not null
    on conflict do nothing;
    drop table workflow_coordination.quarantine, workflow_coordination.suspect, workflow_coordination.parked, workflow_coordination.claim_refund;
    drop function if exists workflow_coordination.recovery_candidates(uuid, integer, uuid[]), workflow_coordination.locked_candidates,
         workflow_coordination.release_suspect, workflow_coordination.operator_unpark, workflow_coordination.move_work(uuid, uuid, integer, integer);
end
$$;

select workflow_coordination.advance_sequences();
