-- What happened in one workflow, and why workflows failed. The statements only read, and run inside
-- journal.Look.

-- name: has_reasons
-- Whether the functions of inspect_reasons.sql are installed. A command may be newer than the schema.
select coalesce(has_function_privilege(to_regproc('workflow_coordination.failure_reasons')::oid, 'execute'), false)

-- name: reasons
-- Groups the workflows that failed in the last $1 milliseconds, and that match a name ($2) and a
-- queue ($3) unless those are empty. The candidates are those of the statement "failures", and as many
-- cancelled and quarantined workflows, of which failure_reasons keeps those that have timed out or only panicked.
with recent as materialized (
    select w.workflow_uuid as id, coalesce(w.name, '') as name, w.completed_at
      from ((select f.workflow_uuid, f.name, f.queue_name, f.completed_at, f.was_forked_from
               from dbos.workflow_status f where f.status = 'ERROR' order by f.created_at desc limit 10000)
            union all
            (select f.workflow_uuid, f.name, f.queue_name, f.completed_at, f.was_forked_from
               from dbos.workflow_status f where f.status = 'CANCELLED' order by f.created_at desc limit 10000)
            union all
            (select f.workflow_uuid, f.name, (
                select s.queue_name from workflow_coordination.set_aside s where s.workflow_id = f.workflow_uuid),
                    f.completed_at, f.was_forked_from
               from dbos.workflow_status f where f.status = 'MAX_RECOVERY_ATTEMPTS_EXCEEDED' order by f.created_at desc
              limit 10000)) w
     where w.completed_at > floor(extract(epoch from now()) * 1000)::bigint - $1::bigint
       and w.workflow_uuid not like 'kesita-probe-%'
       and $2::text in ('', w.name) and $3::text in ('', w.queue_name)
       and not (w.was_forked_from and exists (select from dbos.workflow_status k
               where k.forked_from = w.workflow_uuid and (k.status <> 'CANCELLED') is true offset 0))
), both_halves as (
    -- A join would be a nested loop, because Look disables the others.
    select r.id, r.name, r.completed_at, null as step, null as fault, null as same_as from recent r
    union all
    select x.workflow_id, null, null, x.step, x.fault, x.same_as
      from workflow_coordination.failure_reasons(array(select r.id from recent r order by r.completed_at, r.id)) x
), failed as (
    select b.id, min(b.name) as name, min(b.completed_at) as at, min(b.step) as step, min(b.fault) as fault,
           min(b.same_as) as same_as
      from both_halves b group by b.id
)
select min(f.name) as name, min(f.step) filter (where f.id = f.same_as) as step,
       min(f.fault) filter (where f.id = f.same_as) as fault,
       count(*) as workflows, to_timestamp(min(f.at) / 1000.0) as first_at, to_timestamp(max(f.at) / 1000.0) as last_at,
       f.same_as as first, (array_agg(f.id order by f.at desc, f.id desc))[1] as last
  from failed f where f.same_as is not null group by f.same_as order by 4 desc, 6 desc, 7

-- name: unexamined
-- Whether there are more failed workflows than the statement "reasons" examines.
select exists (select from dbos.workflow_status f where f.status = 'ERROR' order by f.created_at desc offset 10000)
    or exists (select from dbos.workflow_status f where f.status = 'MAX_RECOVERY_ATTEMPTS_EXCEEDED'
                order by f.created_at desc offset 10000)
    or (select f.workflow_deadline_epoch_ms <= f.completed_at + 1000 from dbos.workflow_status f
         where f.status = 'CANCELLED' order by f.created_at desc offset 10000 limit 1) is true

-- name: example_status
select coalesce((select w.status from dbos.workflow_status w where w.workflow_uuid = $1), 'ERROR')

-- name: may_decode_errors
select coalesce(has_function_privilege(to_regproc('workflow_coordination.error_text')::oid, 'execute'), false)

-- name: error_text
select workflow_coordination.error_text($1)

-- name: alike
-- Those of the workflows $2 that failed for the same reason as $1. If $1 has failed, it is included.
select coalesce(array_agg(r.workflow_id), '{}')
  from workflow_coordination.failure_reasons(array[$1::text] || $2::text[]) r where r.same_as = $1

-- name: step_failures
select f.number, f.name, f.fatal from workflow_coordination.step_failures($1) f

-- name: sleep_ends
select s.number, s.until from workflow_coordination.sleep_ends($1) s

-- name: kind
select w.class_name is not distinct from 'Definition', w.forked_from is not null from dbos.workflow_status w
 where w.workflow_uuid = $1

-- name: relatives
-- At most $2 children of a workflow and $2 forks, each with the number of all. Children that have
-- succeeded are the first to be left out.
select r.workflow_uuid as workflow_id, coalesce(r.name, '') as name, r.status, r.is_fork, r.total,
       to_timestamp(r.created_at / 1000.0) as submitted_at, to_timestamp(r.completed_at / 1000.0) as finished_at
  from ((select c.workflow_uuid, c.name, c.status, c.created_at, c.completed_at, false as is_fork,
                count(*) over () as total
           from dbos.workflow_status c where c.parent_workflow_id = $1
          order by c.status = 'SUCCESS', c.created_at, c.workflow_uuid limit $2)
        union all
        (select f.workflow_uuid, f.name, f.status, f.created_at, f.completed_at, true, count(*) over ()
           from dbos.workflow_status f where f.forked_from = $1 order by f.created_at + 0 desc limit $2)) r
 order by r.created_at, r.workflow_uuid

-- name: may_read_values
-- The API's login cannot even name the tables.
select coalesce(bool_and(has_schema_privilege(n.oid, 'usage') and has_table_privilege(c.oid, 'select')), false)
  from pg_namespace n join pg_class c on c.relnamespace = n.oid
 where n.nspname = 'dbos' and c.relname in ('workflow_status', 'workflow_input', 'workflow_output', 'operation_outputs')

-- name: values
-- Older releases of the SDK kept the values in workflow_status.
select coalesce(w.name, ''), w.status, coalesce(w.application_version, ''), coalesce(w.forked_from, ''),
       coalesce(w.serialization, ''),
       coalesce(i.inputs, w.inputs), coalesce(o.output, w.output), coalesce(o.error, w.error, ''),
       (select count(*) from dbos.operation_outputs s where s.workflow_uuid = $1)
  from dbos.workflow_status w left join dbos.workflow_input i using (workflow_uuid)
       left join dbos.workflow_output o using (workflow_uuid)
 where w.workflow_uuid = $1

-- name: step_values
-- At most $3 steps: those from the number $2 on or, if that is null, the last ones.
select * from ((select o.function_id, o.function_name, coalesce(o.child_workflow_id, ''), coalesce(o.serialization, ''),
                       o.output, coalesce(o.error, '')
                  from dbos.operation_outputs o where o.workflow_uuid = $1 and o.function_id >= $2::integer
                 order by o.function_id limit $3)
               union all
               (select o.function_id, o.function_name, coalesce(o.child_workflow_id, ''), coalesce(o.serialization, ''),
                       o.output, coalesce(o.error, '')
                  from dbos.operation_outputs o where o.workflow_uuid = $1 and $2 is null order by o.function_id desc
                 limit $3)) steps
 order by 1
