-- The rights in an adopted database. Three logins may write everything. The owner may not end the sessions of load_worker, so
-- a takeover needs a peer that signs in with that login.
grant usage on schema dbos, load to load_worker, load_api;
grant all on all tables in schema dbos, load to load_worker, load_api;
reset role;
revoke load_worker, pg_signal_backend from load_owner;
