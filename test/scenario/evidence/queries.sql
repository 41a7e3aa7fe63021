-- What the databases of product and corpus say about a run.

-- name: now
select clock_timestamp()

-- name: executors
-- Every process life of this database's application.
select e.executor_id::text, e.state, e.heartbeat_at, e.expires_at, e.vanished is not null, e.revoked_at, coalesce(e.revoked_by::text, '')
  from workflow_coordination.executor e

-- name: takeovers
-- Every workflow that recovery moved, the first first.
select t.workflow_id, t.lost_executor::text, coalesce(t.scanner_executor::text, ''), t.cause, t.action, t.checkpoints, t.happened_at
  from workflow_coordination.takeover t
 order by t.takeover_id

-- name: tasks
-- Tasks with the number of revisions that they published. A task has no passages.
select t.task_id::text, t.state, coalesce(t.failure_code, ''), t.finished_at is not null,
       coalesce(t.failure_code = 'provider_refused', false),
       (select count(*) from product.revision v join product.run r on r.tenant_id = v.tenant_id and r.run_id = v.author_run
         where r.task_id = t.task_id), 0, 0, 0
  from product.task t
 where t.created_at >= $1

-- name: jobs
-- Jobs with what they published: documents, passages, and passages that are there twice or not at all.
-- A draft that nobody publishes counts as passages that are there twice.
select j.job_id, j.state, coalesce(j.failure_code, ''), j.state in ('done', 'failed'),
       coalesce(starts_with(j.failure_code, 'document_'), false),
       count(distinct d.document_id) filter (where d.published_at is not null),
       count(p.ordinal) filter (where d.published_at is not null),
       count(p.ordinal) - count(distinct (d.uri, p.ordinal)) filter (where p.ordinal is not null and d.published_at is not null),
       j.passages - count(p.ordinal) filter (where d.published_at is not null)
  from corpus.job j
  left join corpus.document d on d.job_id = j.job_id
  left join corpus.passage p on p.document_id = d.document_id
 where j.created_at >= $1
 group by j.job_id
