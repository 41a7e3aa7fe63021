-- The statements with which workers run workflows, and clients submit and follow them. The
-- functions that they call are defined in the run_*.sql files.

-- name: note_sdk_workflows
select workflow_coordination.note_sdk_workflows($1, $2)

-- name: note_sdk_process
select workflow_coordination.note_sdk_process($1, $2, $3)

-- name: observe
select queue, backlog, more, capacity, poll from workflow_coordination.observe_queues($1, $2, $3, $4)

-- name: limit
select workflow_coordination.limit_queues($1, $2, $3, $4)

-- name: submit
-- Refusals are returned as text, because raising an error would abort the caller's transaction.
select case when not exists (select from workflow_coordination.application a where a.application_name = $1) then 'other_application'
            when $2::text is null and to_regprocedure('workflow_coordination.current_version()') is null then 'no_current_version'
            else coalesce(case workflow_coordination.submit_workflow($1, $2, $3, $4, $5, $6, $7::jsonb || '{"quiet": true}')
                          when true then '' when false then 'refused' end, 'in_use') end

-- name: submit_or_replace
-- There is no row if the database belongs to another application.
select s.outcome, s.id from (select application_name from workflow_coordination.application where application_name = $1 offset 0) a,
       workflow_coordination.submit_or_replace(a.application_name, $2, $3, $4, $5, $6, $7, $8) s

-- name: start
-- The caller has validated everything else, so a refusal means that the ID is in use.
select case when workflow_coordination.start_workflow($1, $2, $3, $4, $5, $6, $7, $8) then '' else 'in_use' end

-- name: send
select workflow_coordination.send_message($1, $2, $3)

-- name: send_with_key
select workflow_coordination.send_message_once($1, $2, $3, $4)

-- name: close_topic
select workflow_coordination.close_topic($1, $2, $3, $4)

-- name: search_unread
select workflow as workflow_id, name, messages, topics from workflow_coordination.search_unread($1, $2)

-- name: cancel_at_commit
select workflow_coordination.cancel_workflow($1)

-- name: statuses
select * from workflow_coordination.list_workflows($1, $2, $3, $4, $5, $6, $7)

-- name: read_result
select * from workflow_coordination.read_result($1)

-- name: read_events
select workflow_coordination.read_events($1)

-- name: history_size
select * from workflow_coordination.read_history($1, $2)

-- name: history_sizes
select * from workflow_coordination.read_histories($1, $2)

-- name: checkpoint_page
select * from workflow_coordination.read_checkpoints($1, $2, $3, $4)

-- name: record
select workflow_coordination.record_step($1, $2, $3, $4, $5, workflow_coordination.stored($6), $7, $8)

-- name: record_or_raise
select workflow_coordination.raise_unrecorded(why)
  from workflow_coordination.record_step($1, $2, $3, $4, $5, workflow_coordination.stored($6), $7, $8) why where why <> ''

-- name: succeed
select workflow_coordination.finish_workflow($1, $2, $3, $4)

-- name: succeed_many
select workflow, '' from workflow_coordination.finish_workflows($1, $2, $3, $4) workflow

-- name: record_many
select workflow, '' from workflow_coordination.record_steps($1, $2, $3, $4, $5, $6, $7, $8) workflow

-- name: continue
select workflow_coordination.continue_workflow($1, $2, $3, $4, $5, $6, $7)

-- name: limit_lock_wait
-- Sets lock_timeout for this transaction, in milliseconds.
select set_config('lock_timeout', $1::integer::text, true)

-- name: commit
commit

-- name: holds
select case when (select status = 'PENDING' and executor_id = $1 from dbos.workflow_status where workflow_uuid = $2) then '' else 'taken' end

-- name: suspend
select workflow_coordination.suspend_workflow($1, $2, $3, $4, $5, $6, $7, $8)

-- name: pause_step
select workflow_coordination.pause_step($1, $2, $3, $4, $5, $6)

-- name: await_children
select * from workflow_coordination.await_children($1, $2, $3, $4, $5, $6)

-- name: results
select a.status, a.error, p.size, p.part
  from unnest($1::text[]) with ordinality c (id, place), workflow_coordination.take_answer('child', c.id, '', 0) a,
       workflow_coordination.parts(a.value) with ordinality p (size, part, place)
 order by c.place, p.place

-- name: take
select a.status, a.error, p.size, p.part from workflow_coordination.take_answer($1, $2, $3, $4) a, workflow_coordination.parts(a.value) p

-- name: set_event
select workflow_coordination.set_event($1, $2, $3)

-- name: outlook
select array(select p from workflow_coordination.hear_peers($1) p), workflow_coordination.next_due(), clock_timestamp(),
       exists (select from workflow_coordination.handover h where h.executor_id = $1)

-- name: attend
select workflow_coordination.attend_notices($1, $2), workflow_coordination.wake_sleepers($1, $2), clock_timestamp()

-- name: pass
select workflow_coordination.pass_schedule($1, $2)

-- name: pass_named
select workflow_coordination.pass_named_schedule($1, $2, $3, $4)

-- name: define_schedules
select workflow_coordination.define_schedules($1, $2)

-- name: latest_run
-- The last run of workflow $1 whose ID begins with $3 and is not after $2.
-- The IDs of a schedule's runs differ only in the digits of their time, so they sort by time in
-- every collation.
select w.workflow_uuid, w.status not in ('SUCCESS', 'ERROR', 'CANCELLED')
       and not exists (select from workflow_coordination.set_aside s where s.workflow_id = w.workflow_uuid and s.reason = 'discarded')
  from dbos.workflow_status w
 where w.workflow_uuid between $3::text || '0000-01-01T00:00:00Z' and $2::text and (w.name = $1::text and starts_with(w.workflow_uuid, $3)) is true
   and w.parent_workflow_id is null and length(w.workflow_uuid) = length($2)
 order by w.workflow_uuid desc limit 1

-- name: declare
select workflow_coordination.declare_executor($1, $2, $3)

-- name: declare_role
select workflow_coordination.declare_role($1, $2)

-- name: note_moves
select workflow_coordination.note_moves($1, $2, $3)

-- name: takes_new_work
select workflow_coordination.takes_new_work($1)

-- name: knows_current_version
select to_regprocedure('workflow_coordination.current_version()') is not null

-- name: current_version
select coalesce(workflow_coordination.current_version(), '')

-- name: queue_names
select array(select name from dbos.queues where name not like 'kesita-probe-%' order by name collate "C")

-- name: trace_origin
-- A child that has no trace context takes that of its nearest ancestor. A return to the queue counts
-- only if the workflow has begun no step or wait since.
with recursive line (depth, parent, attributes) as (
    select 0, w.parent_workflow_id, w.attributes from dbos.workflow_status w where w.workflow_uuid = $1
    union all
    select l.depth + 1, p.* from line l,
           lateral (select w.parent_workflow_id, w.attributes from dbos.workflow_status w where w.workflow_uuid = l.parent offset 0) p
     where l.attributes -> 'traceparent' is null and l.depth < 100
)
select coalesce(w.name, ''),
       (select jsonb_build_object('traceparent', l.attributes ->> 'traceparent', 'tracestate', l.attributes ->> 'tracestate') from line l order by l.depth desc limit 1),
       coalesce(now() - a.since, '0'), coalesce(t.cause, ''), coalesce(t.lost_executor::text, ''), coalesce(now() - t.happened_at, '0')
  from dbos.workflow_status w
  left join workflow_coordination.wait a on a.workflow_id = $1
  left join lateral (
      select t.* from workflow_coordination.takeover t
       where t.workflow_id = $1 and t.action in ('reenqueued', 'retried') and t.happened_at > coalesce(a.since, '-infinity')
         and not exists (select from dbos.operation_outputs o
                          where o.workflow_uuid = $1 and o.started_at_epoch_ms >= floor(extract(epoch from t.happened_at) * 1000))
       order by t.happened_at desc limit 1) t on true
 where w.workflow_uuid = $1

-- name: store_trace
update dbos.workflow_status w set attributes = $2::jsonb || coalesce(w.attributes, '{}')
 where w.workflow_uuid = $1 and jsonb_typeof(coalesce(w.attributes, '{}')) = 'object' and w.attributes -> 'traceparent' is null
