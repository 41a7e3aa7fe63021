-- Every replica runs this when it starts, so they take turns.
do $$
begin
    perform pg_advisory_xact_lock(hashtext('shop schema'));
    create table if not exists public.shipment (order_id text primary key, shipped_at timestamptz not null default now());
end
$$;
