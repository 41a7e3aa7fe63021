-- The current version, which is the version for which new work is submitted.
--
-- The SDK has a "latest" version: the one with the highest timestamp in application_versions. It
-- sets that timestamp at a version's first launch, and when an operator calls
-- SetLatestApplicationVersion. A rollback does neither, so Kesita also considers which versions
-- have workers, and then promotes the current version to be the SDK's latest.

-- The promotions that Kesita has made. While a version's timestamp equals promoted_ms, the version
-- still ranks by chosen_ms, which was its timestamp before. So a version that only stood in during
-- an outage gives way again when the workers of the newer one return.
create table if not exists workflow_coordination.promotion (
    version_name text primary key,
    chosen_ms bigint not null,
    promoted_ms bigint not null
);

-- known_versions returns the versions that the SDK has recorded for this application. chosen_ms is
-- the time of a version's first launch, or of the operator's choice if by_operator is set.
create or replace function workflow_coordination.known_versions()
returns table (name text, timestamp_ms bigint, chosen_ms bigint, by_operator boolean)
language plpgsql stable set search_path = pg_catalog, pg_temp set jit = off as $$
begin
    return query
    select v.version_name, v.version_timestamp, coalesce(p.chosen_ms, v.version_timestamp), coalesce(p.chosen_ms, v.version_timestamp) > v.created_at
      from dbos.application_versions v
      join workflow_coordination.application a on a.application_name = coalesce(v.application_name, a.application_name)
      left join workflow_coordination.promotion p on p.version_name = v.version_name and p.promoted_ms = v.version_timestamp;
end
$$;

-- serving_workers returns the workers that new work may be meant for: they have launched, have a
-- valid lease, are not stopping, and are not kept only for earlier work. Workers from before schema
-- version 7 cannot say whether they are kept, so declared is false for them.
create or replace function workflow_coordination.serving_workers() returns table (executor_id uuid, version text, declared boolean)
language plpgsql stable set search_path = pg_catalog, pg_temp set jit = off as $$
begin
    return query
    select e.executor_id, e.application_version, d.earlier is not null
      from workflow_coordination.executor e left join workflow_coordination.declaration d using (executor_id)
     where e.state = 'active' and e.expires_at > clock_timestamp() and e.culprits is null and d.earlier is not true
       and exists (select from workflow_coordination.queue_limit l where l.executor_id = e.executor_id);
end
$$;

-- takes_new_work returns whether a version has a serving worker that is known not to be a kept one.
create or replace function workflow_coordination.takes_new_work(p_version text) returns boolean
language sql stable security definer set search_path = pg_catalog, pg_temp as $$
    select exists (select from workflow_coordination.serving_workers() w where w.version = p_version and w.declared)
$$;

-- current_version returns the version for which new work is submitted, or null if no worker has
-- launched yet. It is the first of these that exists:
--
--  1. The SDK's latest version, if it has had no worker since it was chosen. An operator has
--     chosen it ahead of its workers, or its processes run without Kesita. A version that first ran
--     before any worker did is history from before the adoption, and gives way to one that is served.
--  2. The version that was chosen last, among those with a serving worker. One whose workers may be
--     kept ones of an older release comes after the others, unless an operator chose it.
--  3. The version that was current last. One that only ever had kept workers does not count.
create or replace function workflow_coordination.current_version() returns text
language plpgsql stable security definer set search_path = pg_catalog, pg_temp set jit = off as $$
declare
    latest record;
    serving text;
begin
    select * into latest from workflow_coordination.known_versions() v order by v.timestamp_ms desc limit 1;
    select v.name into serving from workflow_coordination.known_versions() v join workflow_coordination.serving_workers() w on w.version = v.name
     order by w.declared or v.by_operator desc, v.chosen_ms desc, v.timestamp_ms desc limit 1;
    if serving = latest.name then
        return serving;
    end if;
    if latest.chosen_ms = latest.timestamp_ms and not exists (
        select from workflow_coordination.executor e where e.application_version = latest.name
           and (not latest.by_operator or least(e.released_at, e.revoked_at, e.expires_at) >= to_timestamp(latest.chosen_ms / 1000.0)))
       and (latest.by_operator or serving is null
            or exists (select from workflow_coordination.executor e where e.registered_at < to_timestamp(latest.chosen_ms / 1000.0))) then
        return latest.name;
    end if;
    return coalesce(serving, (
        select v.name from (select * from workflow_coordination.known_versions() k order by k.timestamp_ms desc) v
         where (select bool_and(d.earlier is true) from workflow_coordination.executor e left join workflow_coordination.declaration d using (executor_id)
                 where e.application_version = v.name) is not true
         order by v.timestamp_ms desc limit 1));
end
$$;

-- promote_current_version makes the current version the SDK's latest. The SDK gives the ticks of
-- its schedules, and work that was enqueued without a version, only to the latest version.
-- Locks: the version's row, if it is free and must be changed. Usually it writes nothing.
create or replace function workflow_coordination.promote_current_version() returns void
language plpgsql set search_path = pg_catalog, pg_temp set jit = off as $$
declare
    due record;
begin
    select v.name, v.timestamp_ms, v.chosen_ms, o.highest + 1 as promoted_ms into due
      from workflow_coordination.known_versions() v,
           lateral (select max(k.timestamp_ms) as highest from workflow_coordination.known_versions() k where k.name <> v.name) o
     where v.name = (select workflow_coordination.current_version()) and v.timestamp_ms <= o.highest;
    if not found then
        return;
    end if;
    -- An operator may have changed the timestamp since it was read.
    perform from dbos.application_versions v where v.version_name = due.name and v.version_timestamp = due.timestamp_ms for no key update skip locked;
    if found then
        update dbos.application_versions v set version_timestamp = due.promoted_ms where v.version_name = due.name and v.version_timestamp = due.timestamp_ms;
        insert into workflow_coordination.promotion values (due.name, due.chosen_ms, due.promoted_ms)
        on conflict (version_name) do update set chosen_ms = excluded.chosen_ms, promoted_ms = excluded.promoted_ms;
    end if;
end
$$;
