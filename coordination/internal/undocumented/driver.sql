-- The statement of CheckDriver. Restrict looks for its keyword in capitals.

-- name: echo
select WHERE $1::boolean
