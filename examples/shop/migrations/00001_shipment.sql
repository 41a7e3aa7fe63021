-- +goose Up
create table if not exists public.shipment (order_id text primary key, shipped_at timestamptz not null default now());
