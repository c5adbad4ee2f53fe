-- Release 0.2.0 stores fields in the JSON columns that release 0.1.0 would drop.
UPDATE holdfast_store SET version = 6;

-- The number of failed messages whose meta has "damaged".
ALTER TABLE holdfast_queues ADD COLUMN damaged INTEGER NOT NULL DEFAULT 0;
