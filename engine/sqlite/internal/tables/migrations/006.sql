-- Release 0.2.0 stores fields in the JSON columns that release 0.1.0 would drop.
UPDATE holdfast_store SET version = 6;

-- The number of failed messages whose meta has "damaged".
ALTER TABLE holdfast_queues ADD COLUMN damaged INTEGER NOT NULL DEFAULT 0;

-- When the checkpoint or the progress last changed during this lease.
ALTER TABLE holdfast_messages ADD COLUMN advanced_at INTEGER NOT NULL DEFAULT 0;

-- The start of the first pause since the last ack or resume, and the end of the
-- last one if it renewed another.
ALTER TABLE holdfast_queues ADD COLUMN pauses_since INTEGER NOT NULL DEFAULT 0;
ALTER TABLE holdfast_queues ADD COLUMN renewed_until INTEGER NOT NULL DEFAULT 0;
ALTER TABLE holdfast_groups ADD COLUMN pauses_since INTEGER NOT NULL DEFAULT 0;
ALTER TABLE holdfast_groups ADD COLUMN renewed_until INTEGER NOT NULL DEFAULT 0;

CREATE INDEX holdfast_groups_by_pause ON holdfast_groups (queue, pauses_since, name)
  WHERE ready > 0 AND pauses_since <> 0 AND (paused <> 0 OR paused_until - paused_at > 90000000 OR renewed_until <> 0);
