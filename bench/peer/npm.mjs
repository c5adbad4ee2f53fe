// The calls of the hard-link npm package; see node.mjs.
import { readdir } from "node:fs/promises";
import {
  ackJsonDurableQueueEntry as ack,
  ensureJsonDurableQueueDirs as ensure,
  loadJsonDurableQueueEntry as load,
  resolveJsonDurableQueueEntryPaths as resolve,
  writeJsonDurableQueueEntry as write,
} from "@openclaw/fs-safe/store";

let queueDir;
const calls = {
  async open({ dir }) {
    queueDir = dir;
    await ensure({ queueDir, failedDir: queueDir + "-failed" });
  },
  async enqueue({ name, entry }) {
    await write({ filePath: resolve(queueDir, name).jsonPath, entry, tempPrefix: "queue" });
  },
  async list() {
    const names = await readdir(queueDir);
    return names.filter((name) => name.endsWith(".json")).map((name) => name.slice(0, -".json".length));
  },
  async claim({ name }) {
    return await load({ paths: resolve(queueDir, name), tempPrefix: "queue" });
  },
  async ack({ name }) {
    await ack(resolve(queueDir, name));
  },
};
