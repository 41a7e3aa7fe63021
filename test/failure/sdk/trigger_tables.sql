-- The coordination schema names tables that the SDK's tests create later. Its triggers need their tables and the columns of their
-- conditions at once. The test drops these tables after the installation, and the triggers with them: only the guard is tested here.
set local check_function_bodies = off;
create schema dbos;
create table dbos.workflow_status (
    status text, class_name text, config_name text, parent_workflow_id text, queue_name text, queue_partition_key text, priority int,
    workflow_uuid text, executor_id text, deduplication_id text, rate_limited boolean
);
create table dbos.notifications (message_uuid text, topic text);
create table dbos.operation_outputs (workflow_uuid text, function_name text, child_workflow_id text);
create table dbos.workflow_events ();
