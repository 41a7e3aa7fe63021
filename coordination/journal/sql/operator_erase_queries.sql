-- The statements with which the database's owner permanently deletes or rewrites data.

-- name: input
select coalesce(inputs, '') from dbos.workflow_input where workflow_uuid = $1

-- name: erase_workflows
select coalesce(needed, ''), coalesce(waiter, '') from workflow_coordination.operator_erase($1)

-- name: commands
select change_id::text, command from workflow_coordination.change where strpos(command, $1) > 0

-- name: rewrite_command
update workflow_coordination.change set command = $2 where change_id = $1::uuid
