-- What an adopted database keeps for the workers of schema versions before 8. They do not admit their
-- sessions, so only triggers can fence them.
--
-- The key sessions_only in application.adoption says that the database has no such triggers, and
-- register_executor() then refuses those workers. The adoption of an earlier release writes that column
-- without the key, and guards the tables in the same transaction. That is what makes a rollback work.

-- needs_guards returns whether the tables of this database are fenced by triggers.
create or replace function workflow_coordination.needs_guards() returns boolean
language sql stable security definer set search_path = pg_catalog, pg_temp as $$
    select not exists (select from workflow_coordination.application a where a.adoption ? 'sessions_only')
$$;

-- Schema version 7 gave an application's tables a "portable" trigger, whose condition calls admit_write().
-- That checks the lease by writing to gate, which has the ordinary guard and never a row.
create unlogged table if not exists workflow_coordination.gate ();

create or replace function workflow_coordination.admit_write() returns void
language plpgsql security definer set search_path = pg_catalog, pg_temp as $$
begin
    delete from workflow_coordination.gate;
end
$$;

-- has_portable_guard returns whether a table of an adopted database has that trigger.
create or replace function workflow_coordination.has_portable_guard(p_table regclass) returns boolean
language plpgsql stable security definer set search_path = pg_catalog, pg_temp as $$
begin
    return exists (select from pg_trigger t where t.tgrelid = p_table and t.tgname = 'workflow_lease_guard' and t.tgenabled = 'A' and t.tgtype = 62
                      and t.tgfoid = 'suppress_redundant_updates_trigger'::regproc)
       and exists (select from workflow_coordination.application a where a.adoption is not null);
end
$$;

-- The adoption of schema version 7 names these two. When they decline, it adds the ordinary guard.
create or replace function workflow_coordination.takes_portable_guard(p_table regclass) returns boolean
language sql set search_path = pg_catalog, pg_temp as $$ select false $$;
create or replace function workflow_coordination.add_portable_guard(p_table regclass) returns boolean
language sql set search_path = pg_catalog, pg_temp as $$ select false $$;

-- Portable triggers were copied from this one. In an adopted database, dropping it would wait for every open
-- write, so it goes with the other triggers there.
do $$
begin
    if exists (select from pg_trigger t where t.tgrelid = 'workflow_coordination.gate'::regclass and t.tgname = 'portable_guard')
       and not exists (select from workflow_coordination.application a where a.adoption is not null) then
        drop trigger portable_guard on workflow_coordination.gate;
    end if;
end
$$;
