CREATE TABLE holdfast_store ( -- one row. Change these tables only through Holdfast
  id       TEXT NOT NULL,
  version  INTEGER NOT NULL,           -- of this schema
  created  INTEGER NOT NULL,           -- Unix milliseconds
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
  waiting           INTEGER NOT NULL DEFAULT 0, -- blocked parents with live children
  expiring          INTEGER NOT NULL DEFAULT 0, -- pending messages with a not_after
  periodic          INTEGER NOT NULL DEFAULT 0,
  grouped           INTEGER NOT NULL DEFAULT 0, -- live messages that have a group
  held              INTEGER NOT NULL DEFAULT 0, -- ready messages that their group holds back
  live_bytes        INTEGER NOT NULL DEFAULT 0, -- of payloads
  failed_bytes      INTEGER NOT NULL DEFAULT 0,
  retained_bytes    INTEGER NOT NULL DEFAULT 0,
  waiting_since     INTEGER NOT NULL DEFAULT 0, -- ready messages have seen no claim since then
  retention_ms      INTEGER NOT NULL DEFAULT 0,
  max_pending       INTEGER NOT NULL DEFAULT 0,
  concurrency       INTEGER NOT NULL DEFAULT 0,
  rate              INTEGER NOT NULL DEFAULT 0,
  per_ms            INTEGER NOT NULL DEFAULT 0,
  group_concurrency INTEGER NOT NULL DEFAULT 0,
  group_rate        INTEGER NOT NULL DEFAULT 0,
  group_per_ms      INTEGER NOT NULL DEFAULT 0,
  rate_window       TEXT NOT NULL DEFAULT '',   -- JSON: recent claims
  extended          INTEGER NOT NULL DEFAULT 0, -- 1: it may have notes or priorities
  paused            INTEGER NOT NULL DEFAULT 0, -- 1: until it is resumed
  paused_at         INTEGER NOT NULL DEFAULT 0, -- start and end of a timed pause, which may be over
  paused_until      INTEGER NOT NULL DEFAULT 0,
  cursor            TEXT NOT NULL DEFAULT '',
  failed_namespace  TEXT NOT NULL DEFAULT '',
  next_seq          INTEGER NOT NULL DEFAULT 0,
  last_turn         INTEGER NOT NULL DEFAULT 0,
  ungrouped_turn    INTEGER NOT NULL DEFAULT 0, -- messages without a group follow this turn
  review            TEXT NOT NULL DEFAULT '',   -- the next group to bring in line with the settings
  review_before     INTEGER NOT NULL DEFAULT 0, -- an earlier clock starts a review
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
  total_cancelled   INTEGER NOT NULL DEFAULT 0,
  total_expired     INTEGER NOT NULL DEFAULT 0,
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
  group_name    TEXT NOT NULL DEFAULT '',
  grouped       INTEGER NOT NULL DEFAULT 0, -- 1: ready, in a group
  prioritized   INTEGER NOT NULL DEFAULT 0, -- 1: ready, with a priority and no group
  priority_rank INTEGER NOT NULL DEFAULT 0, -- in both cases, 1000 minus the priority
  generation    TEXT NOT NULL,
  enqueued_at   INTEGER NOT NULL DEFAULT 0,
  not_before    INTEGER NOT NULL DEFAULT 0,
  delayed_at    INTEGER NOT NULL DEFAULT 0, -- when not_before was computed, unless the producer chose it
  not_after     INTEGER NOT NULL DEFAULT 0, -- when it expires; 0 while it is processing
  attempts      INTEGER NOT NULL DEFAULT 0,
  uncounted     INTEGER NOT NULL DEFAULT 0, -- attempts that were released or reprocessed
  expiries      INTEGER NOT NULL DEFAULT 0, -- attempts that were reaped
  returned      TEXT NOT NULL DEFAULT '',   -- how the last attempt ended
  payload_id    INTEGER NOT NULL,
  payload_bytes INTEGER NOT NULL,
  fence         INTEGER NOT NULL DEFAULT 0, -- set while the last receipt is valid
  deadline      INTEGER NOT NULL DEFAULT 0,
  claimed_at    INTEGER NOT NULL DEFAULT 0,
  renewed_at    INTEGER NOT NULL DEFAULT 0, -- when the deadline was computed, if there is no boot_id
  label         TEXT NOT NULL DEFAULT '',
  holder        TEXT NOT NULL DEFAULT '',
  boot_id       TEXT NOT NULL DEFAULT '',
  lease_end     INTEGER NOT NULL DEFAULT 0, -- the deadline, by the boot clock if there is a boot_id
  last_error    TEXT NOT NULL DEFAULT '',
  progress      TEXT NOT NULL DEFAULT '',   -- JSON
  meta          TEXT NOT NULL DEFAULT '',   -- JSON: kind, headers, priority, parent and other rare fields
  PRIMARY KEY (queue, id, seq)              -- an ID has at most two live generations
) STRICT, WITHOUT ROWID;

CREATE INDEX holdfast_by_state ON holdfast_messages (state, grouped, queue, seq);

CREATE INDEX holdfast_by_time ON holdfast_messages (queue, not_before, seq) WHERE state = 'scheduled';

CREATE INDEX holdfast_by_delay ON holdfast_messages (delayed_at, queue, seq) WHERE state = 'scheduled' AND delayed_at <> 0;

CREATE INDEX holdfast_by_not_after ON holdfast_messages (not_after, queue, seq) WHERE not_after <> 0;

CREATE INDEX holdfast_unhandled ON holdfast_messages (queue, seq) WHERE returned = 'unhandled';

CREATE INDEX holdfast_by_key ON holdfast_messages (queue, key, key_rank, seq) WHERE key <> '';

CREATE INDEX holdfast_by_ready_key ON holdfast_messages (queue, key) WHERE key_head = 1;

CREATE INDEX holdfast_by_priority ON holdfast_messages (queue, priority_rank, seq) WHERE prioritized = 1;

CREATE INDEX holdfast_by_group ON holdfast_messages (queue, group_name, priority_rank, seq) WHERE grouped = 1;

CREATE INDEX holdfast_by_lease ON holdfast_messages (queue, holder, boot_id, lease_end, seq) WHERE state = 'processing';

CREATE TABLE holdfast_groups (
  queue         TEXT NOT NULL,
  name          TEXT NOT NULL,
  pending       INTEGER NOT NULL DEFAULT 0, -- including ready
  ready         INTEGER NOT NULL DEFAULT 0,
  processing    INTEGER NOT NULL DEFAULT 0,
  paused        INTEGER NOT NULL DEFAULT 0, -- these four are as in holdfast_queues
  paused_at     INTEGER NOT NULL DEFAULT 0,
  paused_until  INTEGER NOT NULL DEFAULT 0,
  rate_window   TEXT NOT NULL DEFAULT '',
  turn          INTEGER NOT NULL DEFAULT 0, -- the lowest is served first
  priority_rank INTEGER NOT NULL DEFAULT 0, -- 1000 minus the highest priority that is ready
  held_until    INTEGER NOT NULL DEFAULT 0, -- claims skip it. 253402300800000: until a commit frees it
  expires       INTEGER NOT NULL DEFAULT 0, -- if it has no live message
  PRIMARY KEY (queue, name)
) STRICT, WITHOUT ROWID;

CREATE INDEX holdfast_groups_by_turn ON holdfast_groups (queue, priority_rank, turn, name) WHERE ready > 0 AND held_until = 0;

CREATE INDEX holdfast_groups_by_hold ON holdfast_groups (queue, held_until, priority_rank, turn, name) WHERE ready > 0 AND held_until NOT IN (0, 253402300800000);

CREATE INDEX holdfast_groups_by_time ON holdfast_groups (expires, queue, name) WHERE ready = 0 AND expires <> 0;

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
  not_before    INTEGER NOT NULL DEFAULT 0, -- the producer's due time, if it was never claimed
  attempts      INTEGER NOT NULL DEFAULT 0,
  uncounted     INTEGER NOT NULL DEFAULT 0,
  expiries      INTEGER NOT NULL DEFAULT 0,
  payload_id    INTEGER NOT NULL,
  payload_bytes INTEGER NOT NULL,
  last_error    TEXT NOT NULL DEFAULT '',
  meta          TEXT NOT NULL DEFAULT '',
  PRIMARY KEY (namespace, name)
) STRICT, WITHOUT ROWID;

CREATE INDEX holdfast_failed_by_queue ON holdfast_failed (queue, namespace, name);

CREATE TABLE holdfast_payloads ( -- separate, so that a claim does not rewrite the payload or checkpoint
  payload_id INTEGER PRIMARY KEY,
  crc32      INTEGER NOT NULL,
  payload    TEXT NOT NULL
) STRICT;

CREATE TABLE holdfast_notes ( -- has a rowid, so that a search reads no results
  queue       TEXT NOT NULL,
  name        TEXT NOT NULL, -- last:ID, past:GENERATION, unique:DIGEST, child:PARENT:POSITION, history:GENERATION, or unfinished work
  expires     INTEGER NOT NULL DEFAULT 0,
  child_queue TEXT NOT NULL DEFAULT '',
  id          TEXT NOT NULL DEFAULT '',
  generation  TEXT NOT NULL DEFAULT '',
  state       TEXT NOT NULL DEFAULT '', -- completed, failed, cancelled or expired
  ended_at    INTEGER NOT NULL DEFAULT 0,
  namespace   TEXT NOT NULL DEFAULT '',
  failed_name TEXT NOT NULL DEFAULT '',
  error       TEXT NOT NULL DEFAULT '',
  seq         INTEGER NOT NULL DEFAULT 0,
  time_rank   INTEGER NOT NULL DEFAULT 0, -- of a listed outcome: 2^53 - 1 - ended_at
  seq_rank    INTEGER NOT NULL DEFAULT 0, -- and 2^53 - 1 - seq
  retained    INTEGER NOT NULL DEFAULT 0, -- 1: unfinished work on the children of a retained parent
  next_child  INTEGER NOT NULL DEFAULT 0,
  message     TEXT NOT NULL DEFAULT '',   -- JSON: the retained message; payload.offset is its payload_id
  attempts    TEXT NOT NULL DEFAULT '',   -- JSON: a history
  result      TEXT NOT NULL DEFAULT '',
  PRIMARY KEY (queue, name)
) STRICT;

CREATE INDEX holdfast_notes_by_time ON holdfast_notes (expires, queue, name) WHERE expires <> 0;

CREATE INDEX holdfast_finished_by_queue ON holdfast_notes (queue, state, time_rank, seq_rank, name) WHERE time_rank <> 0;

CREATE INDEX holdfast_finished ON holdfast_notes (state, time_rank, seq_rank, queue, name) WHERE time_rank <> 0;

CREATE VIEW holdfast_outcomes AS
SELECT n.queue, n.id, n.generation, state, ended_at, expires,
  nullif(result, '') AS result, coalesce(last_error, error) AS error
FROM holdfast_notes n LEFT JOIN holdfast_failed f ON (f.namespace, f.name) = (n.namespace, failed_name)
WHERE n.name GLOB 'last:*' OR n.name GLOB 'past:*';

CREATE VIEW holdfast_children AS
SELECT queue AS parent_queue, substr(name, 7, length(name) - 11) AS parent_generation,
  CAST(substr(name, -4) AS INTEGER) AS position, child_queue AS queue, id, generation,
  iif(state = '', 'live', state) AS state, nullif(result, '') AS result, error
FROM holdfast_notes WHERE name GLOB 'child:*';

CREATE TABLE holdfast_periodic (
  queue           TEXT NOT NULL,
  name            TEXT NOT NULL,
  next_tick       INTEGER NOT NULL,
  planned_at      INTEGER NOT NULL DEFAULT 0, -- when next_tick was computed
  cron            TEXT NOT NULL DEFAULT '',
  zone            TEXT NOT NULL DEFAULT '',
  every_ms        INTEGER NOT NULL DEFAULT 0,
  skip_missed     INTEGER NOT NULL DEFAULT 0,
  keep_all        INTEGER NOT NULL DEFAULT 0,
  skipped         INTEGER NOT NULL DEFAULT 0, -- ticks, because of an earlier message
  last_id         TEXT NOT NULL DEFAULT '',   -- of the latest message
  last_generation TEXT NOT NULL DEFAULT '',
  last_at         INTEGER NOT NULL DEFAULT 0, -- when it was enqueued
  id              TEXT NOT NULL DEFAULT '',
  key             TEXT NOT NULL DEFAULT '',
  meta            TEXT NOT NULL DEFAULT '',
  payload         TEXT NOT NULL,
  PRIMARY KEY (queue, name)
) STRICT, WITHOUT ROWID;

CREATE INDEX holdfast_periodic_by_time ON holdfast_periodic (next_tick, queue, name);

CREATE INDEX holdfast_periodic_by_plan ON holdfast_periodic (planned_at, queue, name) WHERE planned_at <> 0;
