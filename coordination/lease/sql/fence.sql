-- The fence of a database with separate logins. Every table that a worker can write has a trigger,
-- guard_write(), that requires a valid lease from every session of a registered worker login.
--
-- An adopted database is fenced by sessions.sql instead. It has these triggers only while workers of
-- earlier releases need them, and they then apply to every session that carries an executor's ID.
--
-- Kesita's SQLSTATEs:
--   KF001  lease expired
--   KF002  lease revoked or released
--   KF003  no executor ID, or an unknown one
--   KF004  transaction too old
--   KF005  login is not a worker login
--   KF006  database belongs to another application
--   KF007  guards incomplete
--   KF008  journal or schema not supported
--   KF009  checkpoint not written
--   KF010  lease must be rejoined first

-- timeline() identifies the running server by the time of its start, and is null on a standby. After a
-- restart, a promotion or a restore, commits may be missing that a worker still remembers: the worker
-- believes that a step is done whose effect and checkpoint are gone. A lease is therefore valid only on
-- the server that granted it, until its worker has checked its runs; see rejoin.sql.
--
-- The function has no SET clause, so that PostgreSQL inlines it into the guard, which runs at every
-- write. It runs with the rights and the search_path of its callers, which are all functions of this schema.
create or replace function workflow_coordination.timeline() returns text language sql as $$
    select case when not pg_is_in_recovery() then 'started ' || extract(epoch from pg_postmaster_start_time())::text end
$$;

-- session_mark is the key of the shared advisory lock that identifies an executor's sessions, even
-- those that have changed their application_name; see lost_sessions(). It is inlined.
create or replace function workflow_coordination.session_mark(p_executor uuid) returns bigint
language sql immutable as $$ select pg_catalog.uuid_hash_extended(p_executor, 0) $$;

-- guard_write is the fence's trigger function. It locks the executor's row FOR KEY SHARE until the
-- transaction ends. A revocation is a key update, so it waits for every write that was admitted,
-- and no write can commit after it.
--
-- The conditions are part of the locking query itself. An executor without a valid lease therefore
-- takes no lock at all, and cannot delay its revocation however busy it is.
--
-- The setting kesita.write_deadline is the time, in milliseconds since 1970, after which a
-- transaction may no longer write. The sessions of an application start with "infinity". In other
-- sessions the first write of each transaction sets it, so that waiting for locks before that write
-- does not count, for up to nine times the limit.
--
-- PostgreSQL prepares each expression of this function again in every transaction. So the path of
-- an admitted write evaluates as few as possible.
create or replace function workflow_coordination.guard_write() returns trigger
language plpgsql security definer set search_path = pg_catalog, pg_temp as $$
declare
    -- A regular expression would be a seventh of the guard's cost. Text of this shape that is not a
    -- UUID is refused by the cast.
    own constant uuid := case when current_setting('kesita.executor_id', true) like '________-____-____-____-____________'
                              then current_setting('kesita.executor_id')::uuid end;
    until timestamptz;
    bound_ms bigint;
    conflict text;
begin
    if current_setting('transaction_isolation') = 'read committed' then
        select e.expires_at, e.transaction_ms into until, bound_ms from workflow_coordination.executor e
         where e.executor_id = own and (e.worker_login = session_user or e.any_login)
           and e.state = 'active' and e.expires_at > clock_timestamp()
           and (e.timeline = workflow_coordination.timeline()) is not false
           for key share;
    else
        -- On this row, only a change of the lease's state can raise 40001. It is translated,
        -- because the caller would otherwise mistake a revocation for contention and retry.
        -- Conflicts between serializable transactions have a detail text, and are raised unchanged.
        begin
            select e.expires_at, e.transaction_ms into until, bound_ms from workflow_coordination.executor e
             where e.executor_id = own and (e.worker_login = session_user or e.any_login)
               and e.state = 'active' and e.expires_at > clock_timestamp()
               and (e.timeline = workflow_coordination.timeline()) is not false
               for key share;
        exception when serialization_failure then
            get stacked diagnostics conflict = pg_exception_detail;
            if conflict <> '' then
                raise;
            end if;
            raise exception 'write refused: lease of executor % was revoked', own using errcode = 'KF002';
        end;
        -- The snapshot of a long transaction hides the renewals since it began, so the lease seems
        -- to have expired. It is enough that the lease was valid then, because the lock still fails
        -- if the lease has been revoked or released.
        if (until > clock_timestamp()) is not true and current_setting('kesita.write_deadline', true) = 'infinity' then
            begin
                select 'infinity', e.transaction_ms into until, bound_ms from workflow_coordination.executor e
                 where (e.executor_id, e.state) = (own, 'active') and (e.worker_login = session_user or e.any_login)
                   and e.expires_at > transaction_timestamp() and clock_timestamp() > transaction_timestamp() + e.transaction_ms * interval '1 ms'
                   and (workflow_coordination.timeline() = e.timeline) is not false for key share;
            exception when serialization_failure then
                get stacked diagnostics conflict = pg_exception_detail;
                if conflict = '' then
                    raise exception 'write refused: lease of executor % has ended', own using errcode = 'KF002';
                end if;
                raise;
            end;
        end if;
    end if;
    -- The query may have waited for the lock, so read the clock again.
    if until > clock_timestamp() then
        -- The lock only marks the session, so the result of the attempt does not matter.
        if pg_try_advisory_xact_lock_shared(workflow_coordination.session_mark(own)) is not null
           and date_part('epoch', clock_timestamp()) * 1000 > coalesce(
                nullif(current_setting('kesita.write_deadline', true), ''),
                set_config('kesita.write_deadline', (bound_ms + least(date_part('epoch', clock_timestamp()) * 1000,
                    date_part('epoch', transaction_timestamp()) * 1000 + 9 * bound_ms))::bigint::text, true))::float8 then
            raise exception 'write refused: transaction of executor % is older than % ms', own, bound_ms using errcode = 'KF004';
        end if;
        return null;
    end if;
    -- An adopted database has no worker logins, so any session that carries an ID is refused here.
    -- That includes an ID that is missing from the registry, as after a restore. So is a session
    -- that has a worker's name but has lost its ID: poolers that drop the ID usually still forward
    -- application_name.
    if (current_setting('kesita.executor_id', true) <> '' or current_setting('application_name') like 'kesita:________-____-____-____-____________')
       and (select a.adoption is not null from workflow_coordination.application a) then
        perform workflow_coordination.refuse(own);
    end if;
    -- The session has no valid lease, which is fine unless it belongs to a worker. A registered
    -- executor counts as one even if its login has since been renamed or removed from the worker
    -- logins.
    if not exists (select from workflow_coordination.worker_login w where w.login = session_user)
       and (own is null or not exists (select from workflow_coordination.executor e where e.executor_id = own)) then
        return null;
    end if;
    perform workflow_coordination.refuse(own);
end
$$;

-- refuse raises an error with the exact reason why an executor may not write. It reads one row and
-- takes no lock.
create or replace function workflow_coordination.refuse(p_executor uuid) returns void
language plpgsql security definer set search_path = pg_catalog, pg_temp as $$
declare
    held workflow_coordination.executor;
begin
    select * into held from workflow_coordination.executor e
     where e.executor_id = p_executor and (e.worker_login = session_user or e.any_login);
    if p_executor is null then
        raise exception 'write refused: session of worker login % carries no executor identity', session_user
            using errcode = 'KF003', hint = 'connect directly, not through a connection pooler; use Runtime.OpenPool';
    elsif held.executor_id is null then
        raise exception 'write refused: executor % is not registered', p_executor using errcode = 'KF003';
    elsif held.state <> 'active' then
        raise exception 'write refused: lease of executor % was %', p_executor, held.state using errcode = 'KF002';
    elsif held.expires_at > clock_timestamp() and held.timeline <> workflow_coordination.timeline() then
        raise exception 'write refused: lease of executor % was granted before a promotion, a restore or a restart', p_executor
            using errcode = case when held.rejoins then 'KF010' else 'KF002' end;
    end if;
    raise exception 'write refused: lease of executor % expired', p_executor
        using errcode = case when workflow_coordination.may_rejoin(held) then 'KF010' else 'KF001' end;
end
$$;

-- guard_table adds the guard to a table, unless it has an intact one or the database needs none.
-- Migrations call it. The trigger is ENABLE ALWAYS, so that session_replication_role cannot turn the
-- fence off.
create or replace function workflow_coordination.guard_table(p_table regclass) returns boolean
language plpgsql set search_path = pg_catalog, pg_temp as $$
begin
    if not workflow_coordination.needs_guards() or workflow_coordination.is_guarded(p_table) then
        return false;
    end if;
    execute format('create or replace trigger workflow_lease_guard before insert or update or delete or truncate on %s'
        ' for each statement execute function workflow_coordination.guard_write()', p_table);
    execute format('alter table %s enable always trigger workflow_lease_guard', p_table);
    return true;
end
$$;

-- spare_empty_updates adapts the guard of a table that gets many updates which match no row. The
-- lock of a statement-level guard would make each of them write a commit to disk.
--
-- An update that sets p_key or p_state is still guarded per statement. Any other update leaves
-- p_state unchanged, and is guarded per row. p_key and p_state may be the same column.
create or replace function workflow_coordination.spare_empty_updates(p_table regclass, p_key name, p_state name) returns void
language plpgsql set search_path = pg_catalog, pg_temp as $$
begin
    if exists (select from pg_trigger t where t.tgrelid = p_table and t.tgname = 'workflow_lease_guard' and t.tgattr = ''::int2vector) then
        execute format('create or replace trigger workflow_lease_guard before insert or delete or truncate or update of %2$s on %1$s'
            ' for each statement execute function workflow_coordination.guard_write();'
            'create or replace trigger workflow_row_guard after update on %1$s'
            ' for each row when (old.%3$I is not distinct from new.%3$I) execute function workflow_coordination.guard_write();'
            'alter table %1$s enable always trigger workflow_lease_guard, enable always trigger workflow_row_guard',
            p_table, concat_ws(', ', quote_ident(p_key), quote_ident(nullif(p_state, p_key))), p_state);
    end if;
end
$$;

-- is_guarded returns whether a table has a complete guard, which covers every kind of write in
-- every session. That is either one unconditional trigger, the two triggers of
-- spare_empty_updates, or the portable trigger of earlier_guards.sql. The trigger type 62 means BEFORE
-- INSERT, UPDATE, DELETE and TRUNCATE, for each statement.
create or replace function workflow_coordination.is_guarded(p_table regclass) returns boolean
language sql stable set search_path = pg_catalog, pg_temp as $$
    select exists (
        select from pg_trigger t
         where t.tgrelid = p_table and not t.tgisinternal
           and t.tgfoid = 'workflow_coordination.guard_write()'::regprocedure
           and t.tgtype = 62 and t.tgenabled = 'A' and t.tgqual is null
           and (t.tgattr = ''::int2vector or exists (
                select from pg_trigger r, pg_attribute a
                 where r.tgrelid = p_table and r.tgenabled = 'A' and a.attrelid = p_table and a.attnum = any (t.tgattr)
                   and pg_get_triggerdef(r.oid) = format('CREATE TRIGGER workflow_row_guard AFTER UPDATE ON %s FOR EACH ROW WHEN'
                       ' ((NOT (old.%2$I IS DISTINCT FROM new.%2$I))) EXECUTE FUNCTION workflow_coordination.guard_write()', p_table, a.attname))))
        or workflow_coordination.has_portable_guard(p_table)
$$;

-- faults returns every hole through which a worker could write without a valid lease. No rows means
-- that the fence is complete.
--
-- A table needs the guard if a worker login can write to it: directly, as a partition, through a
-- view or a rule, or as any role that the login can assume. Privileges on a table count only
-- together with USAGE on its schema.
--
-- Three kinds of table are reported, but stop no migration and no start:
--   - exempt_table: see exempt_table().
--   - open_partition: a partition of a guarded table. A job may add one at any time.
--   - public_table: not the service's, and open to workers only because it is open to everybody. It
--     belongs to an extension, or both it and its schema belong to another role. An administrator
--     may enable an extension at any time, even before the first migration.
--
-- It does not detect a SECURITY DEFINER function that writes to a table on which no worker has a
-- privilege.
--
-- JIT is off, because the planner's estimate grows with the server's roles. With a few hundred, it
-- would spend seconds compiling a query that runs in milliseconds. It is PL/pgSQL so that the
-- console's session keeps the plan, which takes longer to make than to run. Hash joins are on,
-- because doctor switches them off, and there may be thousands of partitions.
create or replace function workflow_coordination.faults() returns table (kind text, object text, detail text)
language plpgsql stable security definer set search_path = pg_catalog, pg_temp set jit = off set enable_hashjoin = on as $$
begin
    return query
    with recursive login as (
        select r.* from workflow_coordination.worker_login w join pg_roles r on r.rolname = w.login
    ), persona as (
        select l.rolname as login, m.oid, m.rolname, m.rolsuper or m.rolreplication or m.rolcreaterole as privileged,
               m.oid = n.nspowner as is_owner
          from login l join pg_roles m on m.oid = l.oid or not l.rolsuper and pg_has_role(l.oid, m.oid, 'MEMBER'),
               pg_namespace n
         where n.nspname = 'workflow_coordination'
    ), ordinary as (
        select * from persona p where not p.privileged and not p.is_owner -- each is a fault in itself
    ), reached (oid, login) as (
        select c.oid, p.login from pg_class c join ordinary p
            on has_schema_privilege(p.oid, c.relnamespace, 'USAGE')
               and (has_table_privilege(p.oid, c.oid, 'INSERT, UPDATE, DELETE, TRUNCATE')
                    or has_any_column_privilege(p.oid, c.oid, 'INSERT, UPDATE'))
         where c.relkind in ('r', 'p', 'f')
            -- The last test locks the view, so it must come after the test of the privileges.
            or c.relkind = 'v' and case when has_table_privilege(p.oid, c.oid, 'DELETE') or has_any_column_privilege(p.oid, c.oid, 'INSERT, UPDATE')
                                        then pg_relation_is_updatable(c.oid, false) & 28 <> 0 end
        union
        select c.oid, r.login from reached r join pg_rewrite w on w.ev_class = r.oid
          join pg_depend d on d.classid = 'pg_rewrite'::regclass and d.objid = w.oid and d.refclassid = 'pg_class'::regclass
          join pg_class c on c.oid = d.refobjid and c.relkind in ('r', 'p', 'f', 'v')
    ), relation as (
        select c.oid, c.oid::regclass::text as name, c.relowner, n.nspname,
               case when not pg_has_role(c.relowner, 'USAGE') then ', and it belongs to ' || c.relowner::regrole else '' end as other_owner,
               case when x.exempt then 'exempt_table'
                    when not x.exempt then 'open_partition'
                    when not (has_table_privilege('public', c.oid, 'DELETE, TRUNCATE, TRIGGER') or has_any_column_privilege('public', c.oid, 'INSERT, UPDATE'))
                      or exists (select from aclexplode(c.relacl) a join persona p on p.oid = a.grantee where a.privilege_type <> 'SELECT') then null
                    when not pg_has_role(c.relowner, 'USAGE') and not pg_has_role(n.nspowner, 'USAGE')
                      or exists (select from pg_depend d where (d.classid, d.objid, d.deptype) = ('pg_class'::regclass, c.oid, 'e')) then 'public_table'
               end as excuse
          from pg_class c join pg_namespace n on n.oid = c.relnamespace left join workflow_coordination.excused_tables() x on x.relation = c.oid
         where c.relkind in ('r', 'p', 'f') and n.nspname not like 'pg\_%' and n.nspname <> 'information_schema'
    )
    select coalesce(r.excuse, 'unguarded_table'), r.name, 'worker login ' || w.login || ' can write it without the lease guard' || r.other_owner
      from relation r join reached w on w.oid = r.oid
     where r.nspname <> 'workflow_coordination' and not workflow_coordination.is_guarded(r.oid)
    union
    select 'lease_table_writable', r.name, 'worker login ' || w.login || ' has write privileges'
      from relation r join reached w on w.oid = r.oid
     where r.nspname = 'workflow_coordination'
    union
    select coalesce(r.excuse, 'trigger_privilege'), r.name, 'worker login ' || p.login || ' could replace the guard'
      from relation r join ordinary p on has_table_privilege(p.oid, r.oid, 'TRIGGER') and has_schema_privilege(p.oid, r.nspname, 'USAGE')
    union
    select 'owned_by_worker', r.name, 'owned by ' || p.rolname || ', which worker login ' || p.login || ' is or may become'
      from relation r join ordinary p on p.oid = r.relowner
    union
    select 'worker_can_create', n.nspname, 'worker login ' || p.login || ' may create objects in this schema'
      from pg_namespace n join ordinary p on has_schema_privilege(p.oid, n.oid, 'CREATE')
     where n.nspname not like 'pg\_%' and n.nspname <> 'information_schema'
    union
    select 'worker_can_create', current_database(), 'worker login ' || p.login || ' may create schemas in this database'
      from ordinary p where has_database_privilege(p.oid, current_database(), 'CREATE')
    union
    select 'worker_privileged', p.login, p.rolname || ' is a superuser, a replication role or may create roles'
      from persona p where p.privileged
    union
    select 'worker_is_owner', p.login, 'is or may become the owner of workflow_coordination'
      from persona p where p.is_owner
    union
    select 'worker_missing', w.login, 'listed as a worker but no such role'
      from workflow_coordination.worker_login w
     where not exists (select from pg_roles r where r.rolname = w.login)
    union
    select 'prepared_transaction', t.gid, 'left by ' || t.owner || ' at ' || t.prepared || '; it can hold a lease row for ever'
      from pg_prepared_xacts t join persona p on p.rolname = t.owner
     where t.database = current_database();
end
$$;

-- verify_guards raises an error if faults() finds a hole. Every migration ends with it, and every
-- worker starts with it.
--
-- A worker login whose role was dropped is not a hole, because nobody can use it. It stays
-- registered, so that it is fenced if the role is created again.
create or replace function workflow_coordination.verify_guards() returns void
language plpgsql security definer set search_path = pg_catalog, pg_temp as $$
declare
    list text;
    remedies text;
begin
    select string_agg(f.kind || ' ' || f.object || ' (' || f.detail || ')', '; ' order by f.kind, f.object),
           string_agg(distinct case when f.kind = 'unguarded_table' and f.detail like '%, and it belongs to %' then
               format('if %1$s need not be fenced, run select workflow_coordination.exempt_table(%1$L) as the service''s owner, or in a migration'
                   ' file if none has been applied yet; otherwise have an administrator give it to that owner, and call workflow_coordination.guard_table'
                   ' for it in a migration', f.object)
           else case f.kind
               when 'unguarded_table' then 'call workflow_coordination.guard_table for the named tables in the migration that failed,'
                   ' or in a new one: one that was applied is not read again; for a table that need not be fenced, call exempt_table instead'
               when 'lease_table_writable' then 'revoke the worker''s write privileges on the tables of workflow_coordination, and on views of them'
               when 'trigger_privilege' then format('run REVOKE TRIGGER ON %s FROM the worker''s login, its roles and PUBLIC', f.object)
               when 'owned_by_worker' then format('run ALTER TABLE %s OWNER TO the service''s owner', f.object)
               when 'worker_can_create' then format('as its owner or an administrator, run REVOKE CREATE ON %s %I FROM the worker''s login, its roles and PUBLIC',
                   case when f.detail like '%database' then 'DATABASE' else 'SCHEMA' end, f.object)
               when 'worker_privileged' then format('take SUPERUSER, REPLICATION and CREATEROLE from %I, and revoke its roles that have them', f.object)
               when 'worker_is_owner' then format('revoke the owner''s role from %I, or give the workers a login of their own', f.object)
               when 'prepared_transaction' then format('run ROLLBACK PREPARED %L', f.object)
           end end, '; ')
      into list, remedies
      from workflow_coordination.faults() f where f.kind not in ('worker_missing', 'exempt_table', 'open_partition', 'public_table');
    if list is not null then
        raise exception 'guards incomplete: %', list using errcode = 'KF007', hint = coalesce(remedies, '');
    end if;
end
$$;

-- identity returns what the server knows about this session, so that a worker can check that its
-- executor ID has arrived. In an adopted database, every login that may call it counts as a worker
-- login.
create or replace function workflow_coordination.identity()
returns table (session_login name, is_worker boolean, executor_id text, application_name text, schema_version integer)
language sql stable security definer set search_path = pg_catalog, pg_temp as $$
    select session_user, a.adoption is not null or exists (select from workflow_coordination.worker_login w where w.login = session_user),
           coalesce(current_setting('kesita.executor_id', true), ''), a.application_name, a.schema_version
      from workflow_coordination.application a
$$;
