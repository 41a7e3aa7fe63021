-- Gives the session the settings of the JSON object $1, and returns the server's process ID. It never weakens remote_apply.
select pg_catalog.pg_backend_pid(), count(pg_catalog.set_config(s.key, s.value, false)) from pg_catalog.json_each_text($1::json) s
 where (s.key, pg_catalog.current_setting('synchronous_commit')) <> ('synchronous_commit', 'remote_apply')
