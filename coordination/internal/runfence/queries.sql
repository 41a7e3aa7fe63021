-- name: has_only_read
-- A transaction gets its ID with its first write.
select pg_catalog.pg_current_xact_id_if_assigned() is null
