-- The tables that need no guard_table in a migration: partitions of a guarded table, and tables that
-- are exempt from the fence. A child of table inheritance counts as a partition.

-- The tables that exempt_table() has named. Deleting a row withdraws the exemption. They are kept by
-- name, so that an exemption can precede its table and outlast it.
create table if not exists workflow_coordination.exemption (
    schema_name name,
    table_name name,
    primary key (schema_name, table_name)
);

-- excused_tables returns the exempt tables, and the partitions at all levels of the tables that are
-- exempt or guarded. A write through a guarded table is fenced, whichever partition it reaches.
create or replace function workflow_coordination.excused_tables() returns table (relation oid, exempt boolean)
language sql stable set search_path = pg_catalog, pg_temp set jit = off as $$
    with recursive excused (relation, exempt) as (
        select c.oid, true from workflow_coordination.exemption e join pg_namespace n on n.nspname = e.schema_name
          join pg_class c on (c.relnamespace, c.relname) = (n.oid, e.table_name)
        union
        select unnest(p.children), false from (select i.inhparent, array_agg(i.inhrelid) as children from pg_inherits i group by 1 offset 0) p
         where workflow_coordination.is_guarded(p.inhparent)
        union
        select i.inhrelid, x.exempt from excused x join pg_inherits i on i.inhparent = x.relation
    )
    select x.relation, bool_or(x.exempt) from excused x group by 1
$$;

-- guard_partitions gives a batch of partitions their parent's guard, and returns how many. It skips
-- those that it cannot guard: they are in use, belong to another role, or have just been dropped.
--
-- Locks: SHARE ROW EXCLUSIVE on each partition of the batch, for which writers wait until the commit.
-- The batch ends well before their default deadlock_timeout, and fits into a small server's lock table.
create or replace function workflow_coordination.guard_partitions() returns integer
language plpgsql security definer set search_path = pg_catalog, pg_temp set lock_timeout = '100ms' set jit = off as $$
declare
    partition regclass;
    deadline timestamptz;
    added integer := 0;
begin
    for partition in
        select c.oid from workflow_coordination.excused_tables() x join pg_class c on c.oid = x.relation
         where not x.exempt and pg_has_role(c.relowner, 'USAGE') and has_schema_privilege(c.relnamespace, 'USAGE')
           and c.relpersistence <> 't' and not workflow_coordination.is_guarded(c.oid)
           and exists (select from workflow_coordination.worker_login)
         -- Those that are likely to fail come last. PostgreSQL 15 has no TRUNCATE trigger for a foreign table.
         order by c.relkind = 'f', c.oid in (select l.relation from pg_locks l where l.mode <> 'AccessShareLock' and l.pid is distinct from pg_backend_pid()), c.oid
         limit 200
    loop
        deadline := coalesce(deadline, clock_timestamp() + interval '500 ms');
        begin
            added := added + workflow_coordination.guard_table(partition)::integer;
        exception when others then
            null; -- faults() reports it if a worker can write it
        end;
        exit when clock_timestamp() > deadline;
    end loop;
    return added;
end
$$;
