-- multixact_members estimates how many members the server's multixacts have in total. Before a
-- vacuum frees them, there is room for 2^32. Only a superuser could read the exact number, so this
-- reads 100 multixacts at even distances. It returns 0, and reads none, if there are fewer than
-- p_least_ids.
create or replace function workflow_coordination.multixact_members(p_least_ids bigint) returns bigint
language plpgsql set search_path = pg_catalog, pg_temp as $$
declare
    samples constant integer := 100;
    oldest bigint;
    ids bigint;
    members bigint := 0;
begin
    select d.datminmxid::text::bigint, mxid_age(d.datminmxid) into oldest, ids from pg_database d order by 2 desc limit 1;
    if ids < p_least_ids then
        return 0;
    end if;
    for sample in 1..samples loop
        begin
            members := members + (select count(*) from pg_get_multixact_members(
                ((oldest + ids * (2 * sample - 1) / (2 * samples)) % 4294967296)::text::xid));
        exception when others then
            null; -- a vacuum has removed it, so it takes no room
        end;
    end loop;
    return members * ids / samples;
end
$$;
