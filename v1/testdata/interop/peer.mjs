// The JavaScript side of the interop tests. It reads one JSON request per line
// from stdin, calls the npm package, and writes one reply per line to stdout.
import fs from "node:fs";
import path from "node:path";
import readline from "node:readline";
import { createRequire } from "node:module";
import { pathToFileURL } from "node:url";
import { isDeepStrictEqual } from "node:util";
import { arm, pause, seen, shift } from "./stop.mjs";
import { consume, finish, produce } from "./load.mjs";

const require = createRequire(path.join(process.env.HOLDFAST_FS_SAFE, "package.json"));
const store = require.resolve("@openclaw/fs-safe/store");
const q = await import(pathToFileURL(store));
const locks = await import(pathToFileURL(path.join(path.dirname(store), "sidecar-lock-reclaim.js")));

const tempPrefix = "fs-safe";
const pathsOf = ({ queue, id }) => q.resolveJsonDurableQueueEntryPaths(queue, id);

// migration returns a read callback that replaces the payload, pauses or
// throws, as the request specifies.
function migration({ migrate, gate, fails }) {
  if (migrate === undefined && gate === undefined && fails === undefined) return undefined;
  return async (entry) => {
    if (gate) pause("callback");
    if (fails) throw new Error(fails);
    return migrate === undefined ? { entry } : { entry: migrate, migrated: true };
  };
}

const methods = {
  arm: async (a) => arm(a),
  seen: async () => seen(),
  shift: async (a) => shift(a),
  version: async () => ({ node: process.versions.node, package: require("@openclaw/fs-safe/package.json").version }),

  ensure: async ({ queue, failed }) => q.ensureJsonDurableQueueDirs({ queueDir: queue, failedDir: failed }),
  enqueue: async (a) => q.writeJsonDurableQueueEntry({ filePath: pathsOf(a).jsonPath, entry: a.entry, tempPrefix }),
  load: async (a) => q.loadJsonDurableQueueEntry({ paths: pathsOf(a), tempPrefix, read: migration(a), maxBytes: a.maxBytes }),
  pending: async (a) =>
    q.loadPendingJsonDurableQueueEntries({ queueDir: a.queue, tempPrefix, read: migration(a), cleanupTmpMaxAgeMs: a.maxAge }),
  ack: async (a) => q.ackJsonDurableQueueEntry(pathsOf(a)),
  fail: async ({ queue, failed, id }) => q.moveJsonDurableQueueEntryToFailed({ queueDir: queue, failedDir: failed, id }),
  read: async ({ file }) => q.readJsonDurableQueueEntry(file),

  // verdicts reports whether the package accepts each ID.
  verdicts: async ({ ids }) =>
    ids.map((id) => {
      try {
        return q.resolveJsonDurableQueueEntryPaths("/q", id) !== undefined;
      } catch {
        return false;
      }
    }),

  // compare checks a file against the JSON text that was enqueued.
  compare: async ({ file, text }) => {
    const value = JSON.parse(text);
    const bytes = fs.readFileSync(file, "utf8");
    return {
      value: isDeepStrictEqual(JSON.parse(bytes), value) && isDeepStrictEqual(await q.readJsonDurableQueueEntry(file), value),
      bytes: bytes === JSON.stringify(value, null, 2),
      want: JSON.stringify(value, null, 2),
    };
  },

  // record parses a lock file and checks that it encodes to the same bytes.
  record: async ({ file }) => {
    const raw = fs.readFileSync(file, "utf8");
    const payload = locks.parseSidecarLockPayload(raw);
    const token = locks.readSidecarLockOwnershipToken(raw);
    return { payload, token, again: `${JSON.stringify(payload, null, 2)}\n${token}\n` === raw };
  },

  // mark makes a system call that serves as a marker in strace output.
  mark: async ({ name }) => {
    try {
      fs.accessSync("/holdfast-mark/" + name);
    } catch {
      // There is no such file.
    }
  },

  produce: async (a) => produce(q, a),
  consume: async (a) => consume(q, a),
  finish: async (a) => finish(a),
};

function send(reply) {
  process.stdout.write(JSON.stringify(reply) + "\n");
}

for await (const line of readline.createInterface({ input: process.stdin })) {
  const { method, ...args } = JSON.parse(line);
  const call = methods[method](args).then(
    (value) => send({ ok: true, value: value ?? null }),
    (error) => send({ ok: false, code: String(error?.code ?? ""), message: String(error?.message ?? error) }),
  );
  if (method !== "produce" && method !== "consume") await call;
}
