-- Prepares a database of an earlier schema version for the journal's other files. In a current
-- database it changes nothing and locks no table.
do $$
declare
    outdated text;
begin
    -- install_upgrade.sql migrates these tables of version 1. Early builds of that version lacked
    -- some of the tables and columns that it reads.
    if to_regclass('workflow_coordination.quarantine') is not null then
        alter table workflow_coordination.quarantine add column if not exists settle_failures integer not null default 0;
        create table if not exists workflow_coordination.suspect (workflow_id text, held_at timestamptz, released_at timestamptz);
        create table if not exists workflow_coordination.parked (workflow_id text, queue_name text, parked_at timestamptz);
        alter table workflow_coordination.parked add column if not exists deduplication_id text;
        drop view if exists workflow_coordination.recoverable;
    end if;
    if to_regclass('workflow_coordination.message') is not null
       and not exists (select from pg_attribute a where a.attrelid = to_regclass('workflow_coordination.message') and a.attname = 'step') then
        alter table workflow_coordination.message add column step integer;
    end if;
    -- Versions before 4 did not record application.granted, so tables.sql treats them all as
    -- version 1. Those that have the table "allowed" had already restricted the API's privileges,
    -- unless their migration from version 1 never finished.
    if to_regclass('workflow_coordination.allowed') is not null then
        update workflow_coordination.application a set legacy_rights = false
         where a.legacy_rights and a.granted = 0 and not exists (
               select from pg_class c, aclexplode(c.relacl) r
                where c.oid = 'dbos.workflow_status'::regclass and r.privilege_type = 'INSERT' and r.grantee <> c.relowner
                  and pg_get_userbyid(r.grantee) not in (select w.login from workflow_coordination.worker_login w));
    end if;
    -- "create or replace" fails if a function's result or parameter names have changed, and adds an
    -- overload if it has gained parameters. Outdated forms must therefore be dropped. Each pair
    -- below is a function, and a parameter or result column that only its current form has.
    -- The current form accepts the calls of every worker that can run beside this release.
    select string_agg(p.oid::regprocedure::text, ', ') into outdated
      from pg_proc p
      join (values ('held_and_parked', 'p_probation_ms'), ('next_group', 'p_step_ms'), ('note_failure', 'p_number'), ('observe_queues', 'p_skip_empty'),
                   ('own_claims', 'config_name'), ('read_checkpoints', 'part'), ('record_step', 'p_took_ms'), ('recover_executor', 'held'),
                   ('return_claim', 'p_max_attempts'), ('return_set_aside', 'p_step_ms'), ('take_answer', 'p_step')) as latest (name, mark) on latest.name = p.proname
     where p.pronamespace = 'workflow_coordination'::regnamespace and latest.mark <> all (p.proargnames);
    if outdated is not null then
        execute 'drop function ' || outdated;
    end if;
    -- Only early builds of version 5 had this form, with a key.
    drop function if exists workflow_coordination.send_message(text, text, json, text);
    -- Only version 6 had this one.
    drop function if exists workflow_coordination.return_sdk_messages(text, integer[]);
end
$$;
