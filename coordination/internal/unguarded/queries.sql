-- name: guard_partitions
select workflow_coordination.guard_partitions()

-- name: list
-- The number of tables that a worker can write without a guard and without an exemption, and the first ten.
select count(distinct f.object), (array_agg(distinct f.object))[:10]
  from workflow_coordination.faults() f where f.kind in ('open_partition', 'public_table')
