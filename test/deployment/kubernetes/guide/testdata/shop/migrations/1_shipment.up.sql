create table public.shipment (order_id text primary key, shipped_at timestamptz not null default now());
