-- name: installed
select to_regclass('workflow_coordination.application') is not null
