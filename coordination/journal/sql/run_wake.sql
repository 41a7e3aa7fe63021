-- Notifications that wake workers and clients, and the turns in which workers poll. Package
-- dispatch is the other half.
--
-- PostgreSQL lets only one transaction that has notified commit at a time, so a NOTIFY in every
-- commit would cut the server's commit rate about tenfold. Of the transactions that commit
-- together, only the one that gets an advisory lock notifies. Nothing depends on a notification:
-- workers and clients also poll. Any login can take these advisory locks, which only brings the
-- polling interval back.

-- announce notifies a channel with the digest of a name, unless another transaction that holds the
-- same lock is just committing.
create or replace function workflow_coordination.announce(p_channel text, p_name text, p_lock integer) returns void
language plpgsql set search_path = pg_catalog, pg_temp as $$
begin
    -- A transaction that has notified cannot be prepared, and none can commit while the queue of
    -- notifications is full.
    if current_setting('max_prepared_transactions') <> '0' and current_query() ~* '\mprepare\s+transaction\M' then
        return;
    elsif pg_try_advisory_xact_lock(1801810293, p_lock) and pg_notification_queue_usage() < 0.5 then
        perform pg_notify(p_channel, left(encode(sha256(convert_to(p_name, 'UTF8')), 'hex'), 16));
    end if;
end
$$;

-- announce_work announces enqueued work, and marks its partition; see run_partitions.sql. It is a
-- deferred trigger, so that an application's open transaction does not hold the lock.
create or replace function workflow_coordination.announce_work() returns trigger
language plpgsql security definer set search_path = pg_catalog, pg_temp as $$
begin
    if new.queue_partition_key is not null then
        perform workflow_coordination.mark_partition(new.queue_name, new.queue_partition_key);
    end if;
    perform workflow_coordination.announce('kesita_work', new.queue_name, hashtext(new.queue_name));
    return null;
end
$$;

-- announce_end is a deferred trigger for the end of a workflow. Each notification wakes every
-- listening session of the database, so it is sent only while a client waits for some result. Such
-- a client holds a shared lock.
create or replace function workflow_coordination.announce_end() returns trigger
language plpgsql security definer set search_path = pg_catalog, pg_temp as $$
begin
    -- One expression takes and releases the lock, so that a cancellation cannot come in between and
    -- leave it with the session.
    if (case when pg_try_advisory_lock(1801810295, 0) then not pg_advisory_unlock(1801810295, 0) else true end) then
        perform workflow_coordination.announce('kesita_end', new.workflow_uuid, 0);
    end if;
    return null;
end
$$;

-- await_turn waits at most p_wait_ms for the lock of a queue, and takes it for the session, so
-- that it outlives the caller's transaction.
create or replace function workflow_coordination.await_turn(p_queue integer, p_wait_ms integer) returns void
language plpgsql set search_path = pg_catalog, pg_temp as $$
begin
    if not pg_try_advisory_lock(1801810294, p_queue) then
        begin
            perform set_config('lock_timeout', p_wait_ms::text, true);
            perform pg_advisory_lock(1801810294, p_queue);
        exception when lock_not_available then
            null; -- the poll goes ahead without its turn
        end;
    end if;
end
$$;

-- keep_turn turns the session's lock into one that ends with the transaction.
create or replace function workflow_coordination.keep_turn(p_queue integer) returns void
language plpgsql set search_path = pg_catalog, pg_temp as $$
begin
    perform pg_try_advisory_xact_lock(1801810294, p_queue), pg_advisory_unlock_all();
end
$$;
