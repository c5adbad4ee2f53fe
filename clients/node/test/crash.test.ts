import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";

import { Snooze } from "holdfast-client";

import { type Fixture, gate, serverTest } from "./fixture.js";

/** Works on the given queues. A good job outlasts the crash of any job that starts beside it. */
const program = `
  import { setTimeout as sleep } from "node:timers/promises";
  import { Client } from "holdfast-client";

  const { client, queues, options } = JSON.parse(process.argv[1]);
  async function handler(job) {
    if (job.payload === "good") return sleep(job.expiries < 2 ? 100 : 10);
    if (job.attempt % 2) process.kill(process.pid, "SIGKILL");
    await new Promise(() => setImmediate(() => { throw new Error("uncaught"); }));
  }
  for (const queue of queues) void new Client(client).work(queue, handler, options);
`;

/** Restarts a worker process until every message has ended, and returns the failed IDs. */
async function superviseUntilDone(f: Fixture, queues: string[], options: object): Promise<string[]> {
  const argument = JSON.stringify({ client: { socketPath: f.socketPath, token: f.token }, queues, options });
  const done = async () => (await f.client.get("messages", { state: "live" })).entries.length === 0;
  while (!(await done())) {
    const child = spawn(process.execPath, ["--input-type=module", "-e", program, argument], { stdio: "ignore" });
    const exited = once(child, "exit");
    try {
      await f.until(async () => child.exitCode !== null || child.signalCode || (await done()));
    } finally {
      child.kill("SIGKILL");
      await exited;
    }
    // The leases end together, so that the same messages meet again.
    await f.until(async () => {
      const statuses = Object.values((await f.client.get("status")).queues);
      return statuses.every((status) => status!.overdue === status!.processing);
    });
  }
  return (await f.client.get("messages", { state: "failed" })).entries.map((entry) => entry.id);
}

const good = (count: number) => Array(count).fill({ payload: "good" });

serverTest("a message that crashes its process fails only itself", async (f) => {
  await f.client.post("enqueue-batch", { queue: "q", messages: [{ id: "bad", payload: "bad" }, ...good(30)] });
  assert.deepEqual(await superviseUntilDone(f, ["q"], { concurrency: 10, leaseMs: 500 }), ["bad"]);
  assert.equal((await f.status()).counters.completed, 30);
  assert.match((await f.client.get("outcome", { queue: "q", id: "bad" })).error!, /^lease expired 10 times/);
});

serverTest("a crash fails no message of another queue or client in the process", async (f) => {
  await f.client.enqueue("q", { id: "bad", payload: "bad" });
  for (const queue of ["a", "b"]) await f.client.post("enqueue-batch", { queue, messages: good(6) });
  const options = { concurrency: 3, leaseMs: 500, maxExpiries: 2 };
  assert.deepEqual(await superviseUntilDone(f, ["a", "q", "b"], options), ["bad"]);
  assert.match((await f.client.get("outcome", { queue: "q", id: "bad" })).error!, /^lease expired 2 times/);
});

serverTest("a message that fails by its expiries is reported", async (f) => {
  await f.client.enqueue("q", { id: "bad", payload: "bad" });
  await f.client.post("claim", { queue: "q", lease_ms: 100 });
  const errors: string[] = [];
  f.work(() => {}, { leaseMs: 1000, maxExpiries: 1, onError: (error) => errors.push((error as Error).message) });
  await f.until(() => errors.includes("q/bad, attempt 1: its lease expired, and the message is failed"));
});

/** Adds a message to "q" whose lease has expired that many times. */
async function addSuspect(f: Fixture, expiries: number) {
  await f.client.enqueue("q", { id: "suspect", payload: "suspect" });
  for (let i = 0; i < expiries; i++) await f.client.post("reap", { receipt: await f.claim() });
}

serverTest("a last attempt is not held beside a handler, and starts first when that has ended", async (f) => {
  await addSuspect(f, 1);
  await f.client.post("enqueue-batch", { queue: "other", messages: [{ payload: 1 }, { payload: 2 }] });
  const finish = gate();
  const started: unknown[] = [];
  f.work((job) => (started.push(job.payload), finish.opened), { queue: "other" });
  await f.until(() => started.length === 1);
  f.work((job) => void started.push(job.payload), { maxExpiries: 2 });
  await f.until(async () => (await f.status()).counters.released === 1);
  finish.open();
  await f.until(() => started.length === 3);
  assert.deepEqual(started, [1, "suspect", 2]);
});

serverTest("a suspect and a long handler keep each other waiting for only a lease", async (f) => {
  await addSuspect(f, 2);
  const finish = gate();
  const started: unknown[] = [];
  const handler = (job: { payload: unknown }) => (started.push(job.payload), finish.opened);
  await f.client.enqueue("other", { payload: "before" });
  f.work(handler, { queue: "other", concurrency: 2 });
  await f.until(() => started.length === 1);
  f.work(handler, { leaseMs: 500 });
  await f.until(() => started.length === 2);
  await f.client.enqueue("other", { payload: "after" });
  await f.until(() => started.length === 3);
  finish.open();
});

serverTest("a suspect stops no claims once it has snoozed or saved a checkpoint", async (f) => {
  await addSuspect(f, 2);
  const finish = gate();
  const saved = gate();
  f.work(() => {}, { queue: "other" });
  const stop = f.work((job) => Promise.reject(new Snooze(job.attempt < 5 ? 0 : 3_600_000)));
  await f.until(async () => (await f.status()).scheduled === 1);
  await stop();
  assert.deepEqual(f.codes(), ["suspect"]);

  await f.client.post("cancel", { queue: "q", id: "suspect" });
  await addSuspect(f, 2);
  f.work((job) => job.saveCheckpoint(1).then(saved.open).then(() => finish.opened), { leaseMs: 600_000 });
  await saved.opened;
  await f.client.enqueueAndWait("other", { payload: 1 });
  finish.open();
});
