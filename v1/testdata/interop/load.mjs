// The JavaScript producer and consumer of TestInteropLoad. They log each call
// to stdout with its start and end on the system-wide monotonic clock.
import fs from "node:fs";
import path from "node:path";
import { shift } from "./stop.mjs";

const tempPrefix = "fs-safe";
const clock = () => Number(process.hrtime.bigint());
let finishing = false;

// finish stops the loops after their current call. It advances the clock by
// ahead ms so that the locks of killed processes count as stale.
export function finish({ ahead }) {
  finishing = true;
  shift({ wall: ahead });
}

// note calls f and logs the outcome. result maps f's value to extra log fields.
async function note(event, f, result, wantCode) {
  const begin = clock();
  let code = "";
  let message = "";
  let value;
  try {
    value = await f();
  } catch (error) {
    code = String(error?.code || "error");
    message = String(error?.message);
  }
  const line = { ...event, ...(code === "" ? result?.(value) : undefined), begin, end: clock(), code, message };
  process.stdout.write(JSON.stringify({ event: line }) + "\n");
  if (wantCode) return code;
  return code === "" ? value : undefined;
}

// produce enqueues the entries in order. An entry marked alone first waits
// until its ID is neither pending nor claimed.
export async function produce(q, { queue, entries }) {
  for (const { id, gen, alone } of entries) {
    const { jsonPath, processingPath } = q.resolveJsonDurableQueueEntryPaths(queue, id);
    while (alone && !finishing && [processingPath, jsonPath, processingPath].some((name) => fs.existsSync(name))) {
      await new Promise((go) => setTimeout(go, 2));
    }
    if (finishing) return;
    await note({ what: "enqueue", id, gen }, () => q.writeJsonDurableQueueEntry({ filePath: jsonPath, entry: { id, gen }, tempPrefix }));
  }
}

// migrate rewrites the payload of every fifth generation, once.
async function migrate(entry) {
  if (entry.gen % 5 !== 3 || entry.form === 2) return { entry };
  return { entry: { ...entry, form: 2 }, migrated: true };
}

// consume loads any entry but settles only IDs with one of its prefixes. It
// fails every tenth generation, unless the failed name is taken, and acks the
// rest.
export async function consume(q, { queue, failed, prefixes }) {
  const settle = async ({ id, gen }) => {
    if (!prefixes.some((p) => id.startsWith(p))) return;
    if (gen % 10 === 7) {
      const code = await note({ what: "fail", id, gen }, () => q.moveJsonDurableQueueEntryToFailed({ queueDir: queue, failedDir: failed, id }), () => ({}), true);
      if (code !== "already-exists") return;
    }
    await note({ what: "ack", id, gen }, () => q.ackJsonDurableQueueEntry(q.resolveJsonDurableQueueEntryPaths(queue, id)));
  };
  for (let round = 0; !finishing; round++) {
    const entries = [];
    if (round % 8 === 0) {
      const begin = clock();
      const batch = (await note({ what: "pending" }, () => q.loadPendingJsonDurableQueueEntries({ queueDir: queue, tempPrefix }))) ?? [];
      const end = clock();
      for (const { id, gen } of batch) {
        process.stdout.write(JSON.stringify({ event: { what: "load", id, gen, begin, end, code: "", message: "" } }) + "\n");
      }
      entries.push(...batch);
    } else {
      const names = (await fs.promises.readdir(queue)).filter((n) => n.endsWith(".json") || n.endsWith(".processing"));
      const ids = [...new Set(names.map((n) => path.parse(n).name))]; // a second ack could hit a newer generation
      for (let i = 0; i < 4 && ids.length > 0; i++) {
        const [id] = ids.splice(Math.floor(Math.random() * ids.length), 1);
        const paths = q.resolveJsonDurableQueueEntryPaths(queue, id);
        const entry = await note({ what: "load", id }, () => q.loadJsonDurableQueueEntry({ paths, tempPrefix, read: migrate }), (value) => ({ gen: value?.gen ?? 0 }));
        if (entry) entries.push(entry);
      }
    }
    for (const entry of entries) await settle(entry);
    if (entries.length === 0) await new Promise((go) => setTimeout(go, 2));
  }
}
