-- name: recorded
-- Older schemas lack the column.
select current_database()::text, coalesce((select to_jsonb(a) ->> 'installation' from workflow_coordination.application a), '')
