-- What the alert rules for Prometheus need in addition to the vitals. These queries only read.

-- name: flagged
-- Workflows that are quarantined, parked or cannot be settled. The $1 newest of each condition get
-- a row of their own, so that a new one raises a new alert. The others share a row without an ID.
-- A workflow that an operator discarded is not reported as quarantined.
with aside as materialized (
    select s.workflow_id, s.kind, s.reason, s.since, s.settled_at, s.returned_at, s.settle_failures,
           (select case when w.status = 'PENDING' and w.started_at_epoch_ms is null then 'DELAYED' else w.status end -- either can be parked
              from dbos.workflow_status w where w.workflow_uuid = s.workflow_id) as status
      from workflow_coordination.set_aside s
     where s.kind <> 'held' and (s.reason <> 'discarded' or s.settled_at is null)
), flagged as (
    select a.kind as condition, a.workflow_id, a.since, 1 as n from aside a
     where a.kind = 'quarantined' and a.reason <> 'discarded' and a.status = 'MAX_RECOVERY_ATTEMPTS_EXCEEDED'
        or a.kind = 'parked' and a.status = 'DELAYED'
    union all
    select 'settlement_failing', a.workflow_id, a.since, a.settle_failures from aside a
     where a.settle_failures > 0 and a.settled_at is null and a.returned_at is null
       and coalesce(a.status, 'CANCELLED') in ('MAX_RECOVERY_ATTEMPTS_EXCEEDED', 'CANCELLED')
), ranked as (
    select f.*, row_number() over (partition by f.condition order by f.since desc, f.workflow_id) as place from flagged f
)
select r.condition, case when r.place <= $1::bigint then r.workflow_id end as workflow_id, sum(r.n)::bigint as count
  from ranked r group by 1, 2 order by 1, 2

-- name: lost
-- The $2 latest leases that ended without a release within the last $1 milliseconds. A lease that
-- nobody has revoked yet counts from its expiry, unless its executor may still renew it.
select l.executor_id, coalesce(l.host, '') as host, l.lost_at
  from (select e.executor_id, e.host, e.revoked_at as lost_at from workflow_coordination.executor e
         where e.state = 'revoked' and e.revoked_at > now() - $1::bigint * interval '1 millisecond'
        union all
        select e.executor_id, e.host, e.expires_at from workflow_coordination.executor e
         where e.state = 'active' and not to_jsonb(e) @> '{"patient": true}' and e.expires_at between now() - $1::bigint * interval '1 millisecond' and now()) l
 order by l.lost_at desc limit $2::bigint

-- name: connections
-- The sessions of the whole server, and how many it allows to logins without special rights.
-- reserved_connections exists from PostgreSQL 16 on.
select (select coalesce(sum(d.numbackends), 0)::bigint from pg_stat_database d),
       current_setting('max_connections')::bigint - current_setting('superuser_reserved_connections')::bigint
           - coalesce(current_setting('reserved_connections', true)::bigint, 0)
