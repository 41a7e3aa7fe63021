-- The tables of the generated application. Nothing is unique, so that they show each write that has committed.
create table effect (number bigserial, workflow text, op text, run text);
-- A transaction writes here before its stop. The table is separate so that a lock on effect need not wait for that transaction.
create table reservation (workflow text, op text, run text);
-- The calls to another system that the traffic of an outage has noted.
create table call (workflow text, number integer, last boolean);

create function refuse(code text) returns void language plpgsql as $$
begin
	raise exception 'refused as planned' using errcode = code;
end $$;
