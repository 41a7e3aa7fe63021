-- Outages of the database. A worker whose database is back rejoins: it renews its lease, on whichever server
-- answers now. If that server has restarted or is another one, the worker checks its runs in the same
-- transaction; see coordination/journal/sql/recovery_rejoin.sql. Its peers give it time for that.

-- may_rejoin returns whether rejoin_executor() would renew a lease. A patient executor may renew one that has
-- run out, unless a peer has ended it early, or the executor has said that it is ending.
create or replace function workflow_coordination.may_rejoin(p_executor workflow_coordination.executor) returns boolean
language sql set search_path = pg_catalog, pg_temp as $$
    select p_executor.state = 'active' and p_executor.rejoins
       and (p_executor.expires_at > clock_timestamp()
            or p_executor.patient and p_executor.vanished is null and p_executor.culprits is null)
$$;

-- rejoin_executor is a renewal that also moves the lease to this server. It returns the expiry that it found and
-- the new one, or no row if the lease is lost. p_away_ms is how long the executor has been unable to use the
-- database, or null if only the executor itself was late.
-- Locks: the executor's row FOR NO KEY UPDATE. A takeover locks it too, so either the lease is revoked or it is
-- renewed.
create or replace function workflow_coordination.rejoin_executor(p_executor uuid, p_away_ms bigint)
returns table (found_expiry timestamptz, new_expiry timestamptz)
language plpgsql security definer set search_path = pg_catalog, pg_temp as $$
declare
    own workflow_coordination.executor;
    at timestamptz;
begin
    select * into own from workflow_coordination.executor e
     where e.executor_id = p_executor and (e.worker_login = session_user or e.any_login) for no key update;
    at := clock_timestamp();
    return query
    update workflow_coordination.executor e
       set heartbeat_at = at, expires_at = at + make_interval(secs => e.lease_ms / 1000.0),
           timeline = workflow_coordination.timeline(),
           disconnected_at = null, returned_at = at, away_since = at - p_away_ms * interval '1 ms'
     where e.executor_id = own.executor_id and workflow_coordination.may_rejoin(own)
    returning own.expires_at, e.expires_at;
end
$$;

-- The proof that a restart has lost nothing. An executor places a new mark on each start of a server, before its
-- other sessions write there. The server empties an unlogged table in every recovery, and does not replicate its rows.
-- So the mark survives only if that very server has stopped cleanly, and has come back with the same files.
create unlogged table if not exists workflow_coordination.restart_mark (
    executor_id uuid primary key,
    token uuid not null default gen_random_uuid()
);

-- restart_mark_of returns an executor's mark, or '' if it has none. A dump and a copy of a database keep the rows of an
-- unlogged table, so the mark also names its transaction, its table and its database.
create or replace function workflow_coordination.restart_mark_of(p_executor uuid) returns text
language sql set search_path = pg_catalog, pg_temp as $$
    select coalesce((
        select concat_ws(' ', m.token, m.xmin, c.oid, d.oid)
          from workflow_coordination.restart_mark m, pg_class c, pg_database d
         where m.executor_id = p_executor and c.oid = m.tableoid and c.relpersistence = 'u'
           and d.datname = current_database()), '')
$$;

-- replace_restart_mark gives an executor a new mark, and returns the one that it found and the new one. It also deletes
-- the marks of executors that have ended. A caller that replaces another's mark can only destroy a proof.
create or replace function workflow_coordination.replace_restart_mark(
    p_executor uuid, out found_mark text, out new_mark text)
language plpgsql security definer set search_path = pg_catalog, pg_temp as $$
begin
    found_mark := workflow_coordination.restart_mark_of(p_executor);
    delete from workflow_coordination.restart_mark where executor_id = any (array(
        select m.executor_id from workflow_coordination.restart_mark m
         where not exists (select from workflow_coordination.executor e
                            where e.executor_id = m.executor_id and e.state = 'active')
           for update skip locked));
    insert into workflow_coordination.restart_mark (executor_id) values (p_executor)
    on conflict (executor_id) do update set token = excluded.token;
    new_mark := workflow_coordination.restart_mark_of(p_executor);
end
$$;

-- is_connected returns whether the server has a session with an executor's name.
create or replace function workflow_coordination.is_connected(p_executor uuid) returns boolean
language sql set search_path = pg_catalog, pg_temp as $$
    select exists (select from pg_stat_get_activity(null) s where s.application_name = 'kesita:' || p_executor)
$$;

-- may_come_back returns whether p_own must give p_lost more time to rejoin. That is a fifth of a lease after p_own has
-- itself come back. A new executor has seen no outage, so it waits only if the server has changed or p_lost is
-- connected.
create or replace function workflow_coordination.may_come_back(
    p_own workflow_coordination.executor, p_lost workflow_coordination.executor) returns boolean
language sql set search_path = pg_catalog, pg_temp as $$
    select workflow_coordination.may_rejoin(p_lost)
       and (p_own.heartbeat_at < lately or p_own.returned_at > lately
            or p_own.registered_at > lately and (p_lost.timeline <> p_own.timeline
                                                 or workflow_coordination.is_connected(p_lost.executor_id))) is true
      from (select clock_timestamp() - p_own.lease_ms / 5 * interval '1 ms') t (lately)
$$;

-- met_outage returns whether an outage of the database explains why an executor stopped renewing its lease: the server
-- has changed since its last renewal, or a live executor could not use the database at that time.
create or replace function workflow_coordination.met_outage(p_lost workflow_coordination.executor) returns boolean
language sql set search_path = pg_catalog, pg_temp as $$
    select (p_lost.timeline <> workflow_coordination.timeline()) is true or exists (
        select from workflow_coordination.executor e
         where e.state = 'active' and e.application_name = p_lost.application_name
           and e.returned_at > p_lost.heartbeat_at
           and e.away_since < p_lost.heartbeat_at + p_lost.lease_ms * interval '1 ms')
$$;
