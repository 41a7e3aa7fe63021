-- The lists that the command line and the console show. They only read, and lock no rows.

-- name: workflows
-- The workflows after a cursor, newest first. @source selects one branch, and with it an index.
--
-- Finished workflows have no index by name or queue, because one would slow down every workflow. So
-- at most @window of them are examined, and the last one is returned even if it does not match, to
-- serve as the next cursor. Waiting workflows have no index by age, so all of them are read.
with older as not materialized (
    select w.workflow_uuid, w.workflow_uuid collate "C" as id, w.name, w.application_name, w.queue_name, w.status,
           w.recovery_attempts,
           w.created_at, w.completed_at
      from dbos.workflow_status w
     where w.created_at between @from_ms::bigint and @to_ms::bigint
       and (w.created_at <> @after_ms::bigint or w.workflow_uuid collate "C" < @after_id::text)
), source as (
    (select * from older w where @source::text = 'one' and w.workflow_uuid = @id::text)
    union all
    (select w.* from unnest(@retrying::text[]) r (id),
            lateral (select * from older where workflow_uuid = r.id offset 0) w
      where @source = 'retrying' order by w.created_at desc, w.id desc limit @window::bigint)
    union all
    (select * from older w where @source = 'all' order by w.created_at desc, w.id desc limit @window::bigint)
    union all
    (select * from older w where @source = 'claimed' and w.status = 'PENDING' order by w.created_at desc, w.id desc
      limit @window)
    union all
    (select * from older w where @source = 'ended' and w.status = (@statuses::text[])[1]
      order by w.created_at desc, w.id desc limit @window)
    union all
    (select * from (select * from older w where w.status = 'ENQUEUED'
                    union all select * from older w where w.status = 'DELAYED'
                    union all select * from older w
                        where w.status = 'SUSPENDED' and (select workflow_coordination.journal_catalog()) >= 130
                    offset 0) w
      where @source = 'waiting' order by w.created_at desc, w.id desc)
), numbered as (
    select w.*, row_number() over () = @window and @source <> 'waiting' as last,
           coalesce(w.queue_name, (select s.queue_name from workflow_coordination.set_aside s
                                    where s.workflow_id = w.workflow_uuid), '') as queue
      from source w
)
select w.id as workflow_id, coalesce(w.name, '') as name, coalesce(w.application_name, '') as application, w.queue,
       w.status,
       coalesce(w.recovery_attempts, 0) as attempts, to_timestamp(w.created_at / 1000.0) as submitted_at,
       to_timestamp(w.completed_at / 1000.0) as finished_at, m.matches, w.last
  from numbered w, lateral (
       select (cardinality(@statuses) = 0 or w.status = any (@statuses)) and @queue::text in ('', w.queue)
          and @name::text in ('', coalesce(w.name, ''))
              and starts_with(w.id, @id) and w.id not like 'kesita-probe-%' as matches) m
 where m.matches or w.last
 limit @limit::bigint

-- name: sorting
-- Enables or disables sorting for this transaction, and returns the time. With stale statistics the
-- planner would otherwise sort all finished workflows.
select floor(extract(epoch from now()) * 1000)::bigint from set_config('enable_sort', $1, true)

-- name: failures
-- Counts by name the workflows that failed in the last $1 milliseconds. Only the 10,000 most
-- recently submitted failed workflows are examined. One with a fork has been dealt with, unless the
-- fork was cancelled.
select coalesce(w.name, '') as name, count(*) as workflows, to_timestamp(min(w.completed_at) / 1000.0) as since,
       (array_agg(w.workflow_uuid order by w.completed_at, w.workflow_uuid))[1] as oldest
  from (select f.workflow_uuid, f.name, f.completed_at, f.was_forked_from
          from dbos.workflow_status f where f.status = 'ERROR' order by f.created_at desc limit 10000) w
 where w.completed_at > floor(extract(epoch from now()) * 1000)::bigint - $1::bigint
   and w.workflow_uuid not like 'kesita-probe-%'
   and not (w.was_forked_from and exists (select from dbos.workflow_status k
           where k.forked_from = w.workflow_uuid and (k.status <> 'CANCELLED') is true offset 0))
 group by 1 order by 3, 1

-- name: changes
select c.happened_at, (select a.application_name from workflow_coordination.application a) as application,
       c.login::text, c.command, c.reason, c.objects
  from workflow_coordination.change c order by c.happened_at desc limit $1
