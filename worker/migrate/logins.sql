-- The checks of a migration's logins, and the statements with which an administrator makes logins and databases.

-- name: owners
-- The roles that own the platform's schemas ($1 is the journal's) or anything in them; see objectOwner.
with place as (select oid, nspowner from pg_namespace where nspname in ($1, 'workflow_coordination', 'workflow_migration'))
select r.rolname::text, pg_has_role(r.oid, 'usage'), has_database_privilege(r.oid, current_database(), 'create'), r.rolcanlogin
  from pg_roles r
 where r.oid in (select nspowner from place
                 union select c.relowner from pg_class c join place on place.oid = c.relnamespace
                 union select p.proowner from pg_proc p join place on place.oid = p.pronamespace)
 order by 1

-- name: set_role
select set_config('role', $1, false)

-- name: act_as
-- As set_role, until the transaction ends.
select set_config('role', $1, true)

-- name: unfit_logins
-- Why the roles $1, $2 and $3 cannot be worker, API and reader of the current user's database. A worker login that is listed ($4) and
-- has become too powerful since is a hole in the fence, which verify_guards reports.
select format('the %s login "%s" %s', g.kind, g.name, f.problem)
  from (values ('worker', $1::text), ('API', $2::text), ('reader', $3::text)) g (kind, name)
  left join pg_roles r on r.rolname = g.name,
  lateral (select case
    when r.oid is null then 'does not exist: create it, or set ADMIN_DATABASE_URL to have it created'
    when r.rolname in (current_user, session_user) and (g.kind = 'worker' or not r.rolsuper) then 'is the owner''s login'
    when g.kind <> 'worker' then null
    when g.name in ($2, $3) then 'is also the API''s or the reader''s login'
    when g.name = any ($4::text[]) then null
    when exists (select from pg_roles m where pg_has_role(r.oid, m.oid, 'member') and (m.rolsuper or m.rolreplication or m.rolcreaterole))
        then 'is a superuser, a replication role or may create roles, so the fence cannot hold it'
    when pg_has_role(r.oid, current_user, 'member') then 'is a member of the owner, so the fence cannot hold it'
    when exists (select from pg_database d, pg_auth_members m join pg_roles held on held.oid = m.roleid
                  where d.datdba = r.oid and m.member = r.oid and held.rolcanlogin) then 'is the owner of another service''s database'
  end) f (problem)
 where f.problem is not null

-- name: misused_logins
-- Which of the worker ($1), the API ($2) and the reader ($3) serves another purpose in this database. $4 are the listed worker logins,
-- $5 those with a lease. Of the two functions, migrations grant identity to all three logins and register_executor to workers alone.
select format('the worker login "%s" is the API''s or the reader''s login of this database, whose writes the fence would refuse', $1::text)
 where $1 <> all (coalesce($4::text[], '{}'))
   and array['identity'] = array(
        select p.proname::text from pg_proc p join pg_namespace n on n.oid = p.pronamespace, aclexplode(p.proacl) a join pg_roles r on r.oid = a.grantee
         where n.nspname = 'workflow_coordination' and p.proname in ('identity', 'register_executor') and r.rolname = $1)
union all
select format('the %s login "%s" is the login of running workers', g.kind, g.name)
  from (values ('API', $2::text), ('reader', $3::text)) g (kind, name)
 where g.name = any ($5::text[])

-- name: unlist
-- Take off the list of worker logins what a migration of an older release put there by mistake: the API ($2), the reader ($3), and any
-- login but the worker ($1) that never held a lease and is missing, too powerful, or an owner of tables.
delete from workflow_coordination.worker_login w
 where w.login in ($2, $3)
    or w.login <> $1
       and not exists (select from pg_roles r
                        where r.rolname = w.login and not exists (select from pg_class c where c.relowner = r.oid)
                          and not exists (select from pg_roles m where pg_has_role(r.oid, m.oid, 'member')
                                             and (m.rolsuper or m.rolreplication or m.rolcreaterole or m.rolname = current_user)))
       and not exists (select from workflow_coordination.executor e where e.worker_login = w.login)

-- name: bystanders
-- The logins besides $1 and the owner that may connect to this database and are no service's. A service's logins are known by their
-- memberships: its owner is a member of the other three, whereas other logins are members of groups that cannot log in.
select array(
    select r.rolname::text from pg_roles r
     where r.rolcanlogin and not r.rolsuper and r.rolname <> all ($1::text[]) and r.rolname <> current_user
       and has_database_privilege(r.oid, current_database(), 'connect')
       and not exists (select from pg_auth_members m join pg_roles held on held.oid = m.roleid join pg_roles holder on holder.oid = m.member
                        where r.oid in (m.roleid, m.member) and held.rolcanlogin and holder.rolcanlogin
                          and not holder.rolcreaterole and not holder.rolsuper))

-- name: restrict_public
-- The statements that stop PUBLIC, and with it workers, from creating tables. The logins $1 keep what they had. No row when it is done.
select string_agg((select coalesce('grant ' || held || ' to ' || string_agg(quote_ident(name), ', ') || '; ', '') from unnest($1::text[]) name)
                  || 'revoke ' || held || ' from public', '; ')
  from (select format('temporary on database %I', current_database()) where has_database_privilege('public', current_database(), 'temporary')
        union all
        select 'create on schema public' from pg_namespace n where n.nspname = 'public' and has_schema_privilege('public', n.oid, 'create')) r (held)
having count(*) > 0

-- name: public_creates
-- The owner of the schema public and the name of this database. No row unless everybody may create tables in that schema.
select pg_get_userbyid(n.nspowner)::text, current_database()::text
  from pg_namespace n where n.nspname = 'public' and has_schema_privilege('public', n.oid, 'create')

-- name: unused
-- Whether this database is open to everybody and has nothing in it.
select has_database_privilege('public', current_database(), 'connect')
   and not exists (select from pg_namespace n
                    where n.nspname !~ '^(pg_|information_schema$)'
                      and (n.nspname <> 'public' or exists (select from pg_class c where c.relnamespace = n.oid)))

-- name: admit
-- The statements that let the logins $2 connect to the database $1 and, if $3, nobody else.
select format('grant connect on database %I to %s', $1::text, string_agg(quote_ident(name), ', '))
       || case when $3::boolean then format('; revoke connect on database %I from public', $1::text) else '' end
  from unnest($2::text[]) name

-- name: encryption
-- How this server keeps passwords.
select current_setting('password_encryption')

-- name: login
-- The connection limit of the login $1, whether the current user has its privileges, and whether it is bound to an identity of Azure,
-- which has no password.
select r.rolconnlimit, pg_has_role(r.oid, 'usage'),
       exists (select from pg_shseclabel l where l.classoid = 'pg_authid'::regclass and l.objoid = r.oid and l.provider = 'pgaadauth')
  from pg_roles r where r.rolname = $1

-- name: role
-- The statement that creates a login, or sets its password and its limit.
select format(case when exists (select from pg_roles where rolname = $1) then 'alter role %I' else 'create role %I noinherit' end
              || ' login password %L connection limit %s', $1::text, $2::text, $3::integer)

-- name: application_role
-- The statement that creates the one login of an adopted application or, if it exists ($3), sets its password.
select format(case when $3::boolean then 'alter role %I password %L' else 'create role %I login password %L' end,
              $1::text, $2::text)

-- name: grant_public_schema
-- The statement that lets $1 create tables in the schema public; no row if it may. On Azure, the database's owner may not.
select format('grant usage, create on schema public to %I', $1::text)
  from pg_namespace n
 where n.nspname = 'public' and not has_schema_privilege($1::text, n.oid, 'create')

-- name: administer
-- The statement that lets an administrator who is no superuser, as in Azure, act for a login; no row when that is allowed already.
select format('grant %I to %I', $1::text, current_user)
 where not pg_has_role(current_user, $1::text, case when current_setting('server_version_num')::int >= 160000 then 'set' else 'member' end)

-- name: database_owner
select pg_get_userbyid(datdba)::text from pg_database where datname = $1

-- name: create_database
select format('create database %I owner %I', $1::text, $2::text)

-- name: give_database
-- The statement that gives a database to its owner; no row when the owner has it.
select format('alter database %I owner to %I', $1::text, $2::text)
  from pg_database
 where datname = $1 and pg_get_userbyid(datdba) <> $2::text

-- name: hand_over
-- The statements that give the login $2 what $1 owns in this database. REASSIGN OWNED also moves other databases and tablespaces, which
-- are given back. No row for a group that $2 is a member of. Locks: ACCESS EXCLUSIVE on every table.
select concat_ws('; ',
           -- The schemas go first. REASSIGN OWNED has no fixed order, and a new owner needs CREATE on the schema of each function.
           (select string_agg(format('alter schema %I owner to %I', s.nspname, n.rolname), '; ') from pg_namespace s where s.nspowner = o.oid),
           format('reassign owned by %I to %I', o.rolname, n.rolname),
           (select string_agg(format('alter database %I owner to %I', d.datname, o.rolname), '; ')
              from pg_database d where d.datdba = o.oid and d.datname <> current_database()),
           (select string_agg(format('alter tablespace %I owner to %I', s.spcname, o.rolname), '; ') from pg_tablespace s where s.spcowner = o.oid),
           (select format('revoke %I from %I', o.rolname, n.rolname) from pg_auth_members m where m.roleid = o.oid and m.member = n.oid limit 1))
  from pg_roles o, pg_roles n
 where o.rolname = $1 and n.rolname = $2 and (o.rolcanlogin or not pg_has_role(n.oid, o.oid, 'usage')) and o.oid <> 10

-- name: hand_over_schemas
-- As hand_over, if $1 is the superuser that initdb made (OID 10), which REASSIGN OWNED refuses. The statements cover the platform's
-- schemas ($3 is the journal's), those with a guarded table, and all that is in them, except for what belongs to an extension. Indexes,
-- array types and the sequences of columns follow by themselves. Locks: ACCESS EXCLUSIVE on every table.
with place as (
    select n.oid, n.nspowner from pg_namespace n
     where n.nspname in ($3, 'workflow_coordination', 'workflow_migration')
        or n.oid in (select c.relnamespace from pg_class c join pg_trigger t on t.tgrelid = c.oid where t.tgname = 'workflow_lease_guard')
), object (kind, name, owner, class, id) as (
    select 'schema', oid::regnamespace::text, nspowner, 'pg_namespace'::regclass, oid from place
    union all
    select 'table', c.oid::regclass::text, c.relowner, c.tableoid, c.oid
      from pg_class c join place p on p.oid = c.relnamespace where c.relkind in ('r', 'p', 'v', 'm', 'f', 'S')
    union all
    select 'routine', f.oid::regprocedure::text, f.proowner, f.tableoid, f.oid from pg_proc f join place p on p.oid = f.pronamespace
    union all
    select 'type', t.oid::regtype::text, t.typowner, t.tableoid, t.oid from pg_type t join place p on p.oid = t.typnamespace
)
select string_agg(format('alter %s %s owner to %I', o.kind, o.name, $2::text), '; ' order by o.kind <> 'schema')
  from object o
 where o.owner = 10 and pg_get_userbyid(o.owner) = $1
   and not exists (select from pg_depend d left join pg_class c on c.oid = o.id and o.kind = 'table'
                    where d.classid = o.class and d.objid = o.id and d.objsubid = 0
                      and (d.deptype in ('e', 'i') or d.deptype = 'a' and c.relkind = 'S'))
having count(*) > 0

-- name: membership
-- The statement that gives $1 the privileges of the login $2, among them to end its sessions; no row when it has them.
select format('grant %I to %I with inherit true', $2::text, $1::text)
 where current_setting('server_version_num')::int >= 160000 and not pg_has_role($1::text, $2::text, 'usage')
union all
select format('grant %I to %I; alter role %I inherit', $2::text, $1::text, $1::text)
 where current_setting('server_version_num')::int < 160000
