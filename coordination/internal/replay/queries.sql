-- The statement that keeps a session from writing.

-- name: read_only
set default_transaction_read_only = on
