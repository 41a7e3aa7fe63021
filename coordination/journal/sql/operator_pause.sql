-- Paused queues. decide_claim skips their claims, so a pause applies from its commit on, and to
-- workers of every release.

-- operator_pause pauses or resumes a queue, and returns whether that changed anything. It returns
-- null if there is no such queue. A probe's queue counts as unknown, because pausing it would end
-- its worker.
create or replace function workflow_coordination.operator_pause(p_queue text, p_paused boolean) returns boolean
language plpgsql set search_path = pg_catalog, pg_temp as $$
declare
    known constant boolean := exists (
        select from dbos.queues q where q.name = p_queue and q.name not like 'kesita-probe-%');
begin
    if p_paused then
        insert into workflow_coordination.paused_queue (queue_name) select p_queue where known on conflict do nothing;
    else
        delete from workflow_coordination.paused_queue p where p.queue_name = p_queue;
    end if;
    if not found then
        return case when known then false end;
    end if;
    perform workflow_coordination.note_change(1);
    return true;
end
$$;
