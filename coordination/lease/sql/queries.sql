-- What a worker asks the coordination schema.

-- name: register
select workflow_coordination.register_executor($1, $2, $3, $4, $5, $6, $7)

-- name: renew
select workflow_coordination.renew_executor($1)

-- name: release
select workflow_coordination.release_executor($1)

-- name: check
select workflow_coordination.check_lease($1)

-- name: note
select workflow_coordination.note_executor($1, $2, $3, $4, $5)

-- name: end_sessions
select workflow_coordination.end_sessions($1)

-- name: identity
select session_login, is_worker, executor_id, application_name from workflow_coordination.identity()

-- name: verify_guards
select workflow_coordination.verify_guards()

-- name: phase
select workflow_coordination.note_phase($1, $2)

-- name: listen
listen kesita_released
