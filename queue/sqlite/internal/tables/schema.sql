CREATE TABLE holdfast_store ( -- one row. Change these tables only through Holdfast
  id       TEXT NOT NULL,
  version  INTEGER NOT NULL,           -- of this schema
  revision INTEGER NOT NULL DEFAULT 0, -- commits so far
  fence    INTEGER NOT NULL DEFAULT 0, -- of the latest claim
  payloads INTEGER NOT NULL DEFAULT 0, -- the latest payload_id
  copying  TEXT NOT NULL DEFAULT '',   -- progress of an unfinished copy into the store
  writers  TEXT NOT NULL DEFAULT ''    -- last revision of each recent writer
) STRICT;

CREATE TABLE holdfast_queues (
  name              TEXT PRIMARY KEY,
  ready             INTEGER NOT NULL DEFAULT 0,
  scheduled         INTEGER NOT NULL DEFAULT 0,
  blocked           INTEGER NOT NULL DEFAULT 0,
  processing        INTEGER NOT NULL DEFAULT 0,
  failed            INTEGER NOT NULL DEFAULT 0,
  paused            INTEGER NOT NULL DEFAULT 0,
  cursor            TEXT NOT NULL DEFAULT '',
  failed_namespace  TEXT NOT NULL DEFAULT '',
  next_seq          INTEGER NOT NULL DEFAULT 0,
  last_fair_key     TEXT NOT NULL DEFAULT '',
  removal           TEXT NOT NULL DEFAULT '', -- set during a clear or deletion
  total_enqueued    INTEGER NOT NULL DEFAULT 0,
  total_superseded  INTEGER NOT NULL DEFAULT 0,
  total_claimed     INTEGER NOT NULL DEFAULT 0,
  total_completed   INTEGER NOT NULL DEFAULT 0,
  total_retried     INTEGER NOT NULL DEFAULT 0,
  total_released    INTEGER NOT NULL DEFAULT 0,
  total_reaped      INTEGER NOT NULL DEFAULT 0,
  total_failed      INTEGER NOT NULL DEFAULT 0,
  total_reprocessed INTEGER NOT NULL DEFAULT 0,
  total_cleared     INTEGER NOT NULL DEFAULT 0,
  total_purged      INTEGER NOT NULL DEFAULT 0,
  total_damaged     INTEGER NOT NULL DEFAULT 0
) STRICT, WITHOUT ROWID;

CREATE TABLE holdfast_messages ( -- times are Unix milliseconds. 0 and '' mean none
  queue         TEXT NOT NULL,
  id            TEXT NOT NULL,
  seq           INTEGER NOT NULL DEFAULT 0, -- position in the queue
  state         TEXT NOT NULL,              -- ready, scheduled, blocked or processing
  key           TEXT NOT NULL DEFAULT '',
  key_head      INTEGER NOT NULL DEFAULT 0, -- 1: the ready message of its key
  key_rank      INTEGER NOT NULL DEFAULT 0, -- 0: processing, 1: in line, 2: not yet in line
  generation    TEXT NOT NULL,
  enqueued_at   INTEGER NOT NULL DEFAULT 0,
  not_before    INTEGER NOT NULL DEFAULT 0,
  attempts      INTEGER NOT NULL DEFAULT 0,
  uncounted     INTEGER NOT NULL DEFAULT 0, -- attempts that were released or reprocessed
  expiries      INTEGER NOT NULL DEFAULT 0, -- attempts that were reaped
  returned      TEXT NOT NULL DEFAULT '',   -- how the last attempt ended
  payload_id    INTEGER NOT NULL,
  payload_bytes INTEGER NOT NULL,
  fence         INTEGER NOT NULL DEFAULT 0, -- set while the last receipt is valid
  deadline      INTEGER NOT NULL DEFAULT 0,
  label         TEXT NOT NULL DEFAULT '',
  holder        TEXT NOT NULL DEFAULT '',
  boot_id       TEXT NOT NULL DEFAULT '',
  lease_end     INTEGER NOT NULL DEFAULT 0, -- the deadline, by the boot clock if there is a boot_id
  last_error    TEXT NOT NULL DEFAULT '',
  PRIMARY KEY (queue, id, seq)              -- an ID has at most two live generations
) STRICT, WITHOUT ROWID;

CREATE INDEX holdfast_by_state ON holdfast_messages (state, key_head, queue, seq);

CREATE INDEX holdfast_by_time ON holdfast_messages (queue, not_before, seq) WHERE state = 'scheduled';

CREATE INDEX holdfast_by_key ON holdfast_messages (queue, key, key_rank, seq) WHERE key <> '';

CREATE INDEX holdfast_by_ready_key ON holdfast_messages (queue, key) WHERE key_head = 1;

CREATE INDEX holdfast_by_lease ON holdfast_messages (queue, holder, boot_id, lease_end, seq) WHERE state = 'processing';

CREATE TABLE holdfast_failed (
  namespace     TEXT NOT NULL DEFAULT '',
  name          TEXT NOT NULL,
  failed_at     INTEGER NOT NULL DEFAULT 0,
  queue         TEXT NOT NULL,
  id            TEXT NOT NULL,
  seq           INTEGER NOT NULL DEFAULT 0,
  key           TEXT NOT NULL DEFAULT '',
  generation    TEXT NOT NULL,
  enqueued_at   INTEGER NOT NULL DEFAULT 0,
  attempts      INTEGER NOT NULL DEFAULT 0,
  uncounted     INTEGER NOT NULL DEFAULT 0,
  expiries      INTEGER NOT NULL DEFAULT 0,
  payload_id    INTEGER NOT NULL,
  payload_bytes INTEGER NOT NULL,
  last_error    TEXT NOT NULL DEFAULT '',
  PRIMARY KEY (namespace, name)
) STRICT, WITHOUT ROWID;

CREATE INDEX holdfast_failed_by_queue ON holdfast_failed (queue, namespace, name);

CREATE TABLE holdfast_payloads ( -- separate, so that a claim does not rewrite the payload
  payload_id INTEGER PRIMARY KEY,
  crc32      INTEGER NOT NULL,
  payload    TEXT NOT NULL
) STRICT;
