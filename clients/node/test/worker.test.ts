import assert from "node:assert/strict";

import { Client, type Interrupted, type Job, PauseQueue, RetryAfter, Snooze } from "holdfast-client";

import { type Fixture, gate, interruption, serverTest } from "./fixture.js";

serverTest("what a handler throws decides what happens", async (f) => {
  const thrown = [new Error("offline", { cause: new Snooze(0) }), new RetryAfter(0, "busy"), new Error("fetch failed", { cause: "refused" })];
  const seen: unknown[] = [];
  f.work(
    (job) => {
      seen.push([job.failures, job.error]);
      throw thrown[job.attempt - 1];
    },
    { maxFailures: 2 },
  );
  const { id, state, error } = await f.client.enqueueAndWait("q", { payload: null });
  assert.deepEqual([state, error?.split("\n")[0]], ["failed", "Error: fetch failed: refused"]);
  const { entry } = await f.client.get("message", { queue: "q", id });
  assert.equal(entry?.history?.[0]?.error, "Error: offline: snoozed for 0 ms");
  assert.deepEqual(seen, [[0, undefined], [0, undefined], [1, "busy"]]);
  assert.deepEqual(f.errors, thrown);
});

serverTest("a result that cannot be stored fails the message at once", async (f) => {
  const results = [1n, "x".repeat(1 << 20), JSON.parse("[".repeat(600) + "]".repeat(600))];
  f.work<number>((job) => results[job.payload]);
  for (const payload of results.keys()) {
    const outcome = await f.client.enqueueAndWait("q", { payload });
    assert.match(outcome.error!, /^the result cannot be stored: /);
  }
  assert.equal((await f.status()).counters.claimed, results.length);
});

serverTest("a worker claims no more than its concurrency, and renews its leases", async (f) => {
  await f.client.post("enqueue-batch", { queue: "q", messages: Array(5).fill({ payload: 1 }) });
  const finish = gate();
  let renewals = 0;
  const client = await f.proxied((route) => void (route === "extend" && renewals++));
  f.work(() => finish.opened, { concurrency: 3, leaseMs: 3000 }, client);
  await f.until(() => renewals >= 6);
  assert.equal((await f.status()).ready, 2);
  finish.open();
  await f.until(async () => (await f.status()).counters.completed === 5);
});

serverTest("after PauseQueue, not even a message that was already claimed starts", async (f) => {
  await f.client.enqueue("q", { payload: 1 });
  const secondClaimed = gate();
  const paused = gate();
  const secondReleased = gate();
  let claims = 0;
  let releases = 0;
  const client = await f.proxied(async (route, answer) => {
    if (route === "claim" && answer.includes("receipt") && ++claims === 2) {
      secondClaimed.open();
      await paused.opened;
    } else if (route === "release" && ++releases === 1) {
      paused.open();
      await secondReleased.opened;
    } else if (route === "release") {
      secondReleased.open();
    }
  });
  let calls = 0;
  const handler = async () => {
    calls++;
    await secondClaimed.opened;
    throw new PauseQueue(3_600_000);
  };
  f.work(handler, { concurrency: 2 }, client);
  await f.until(() => calls === 1);
  await f.client.enqueue("q", { payload: 2 });

  await secondReleased.opened;
  const status = await f.status();
  assert.deepEqual([calls, status.paused, status.pending], [1, true, 2]);
});

serverTest("a busy worker still fires schedules", async (f) => {
  await f.client.enqueue("q", { payload: 1 });
  const started = gate();
  f.work((job) => (started.open(), interruption(job.signal)), { leaseMs: 1000 });
  await started.opened;
  await f.client.post("set-periodic", { queue: "ticks", name: "t", every_ms: 1000, message: { payload: 1 } });
  await f.until(async () => (await f.client.get("status")).queues.ticks!.counters.enqueued > 0);
});

/** Starts a job that runs until it is interrupted. */
async function startEndless(f: Fixture) {
  const ref = await f.client.enqueue("q", { payload: 1, retention_ms: 600_000 });
  const started = gate<Job>();
  const stop = f.work((job) => (started.open(job), interruption(job.signal)), { leaseMs: 3000 });
  const job = await started.opened;
  const code = interruption(job.signal).catch((reason: Interrupted) => reason.code);
  return { ref, job, stop, code };
}

serverTest("the progress of a running job reaches the store", async (f) => {
  const { ref, job } = await startEndless(f);
  job.setProgress({ done: 1 });
  await f.until(async () => (await f.entry(ref)).progress);
  assert.deepEqual((await f.entry(ref)).progress, { done: 1 });
});

serverTest("losing the lease aborts the signal, and leaves the new lease alone", async (f) => {
  const { ref, job, stop, code } = await startEndless(f);
  f.command("reap", "--receipt", job.receipt); // blocks, so no renewal comes between these
  f.command("claim", "q", "--lease", "10m");
  assert.equal(await code, "lease_lost");
  await assert.rejects(job.saveCheckpoint(1), { code: "stale" });
  await stop();
  const { state, attempts } = await f.entry(ref);
  assert.deepEqual([state, attempts], ["processing", 2]);
});

serverTest("a stop lets running jobs finish and claims no more", async (f) => {
  await f.client.post("enqueue-batch", { queue: "q", messages: Array(2).fill({ payload: 1 }) });
  const started = gate();
  const finish = gate();
  const stop = f.work(
    async (job) => {
      started.open();
      await finish.opened;
      job.signal.throwIfAborted();
    },
    { drainMs: 600_000 },
  );
  await started.opened;
  const stopped = stop();
  await f.status();
  finish.open();
  await stopped;
  const { ready, counters } = await f.status();
  assert.deepEqual([ready, counters.claimed, counters.completed], [1, 1, 1]);
});

serverTest("a message that arrives during a stop is released", async (f) => {
  await f.client.enqueue("q", { payload: 1 });
  const stopped = gate<unknown>();
  const client = await f.proxied((route) => void (route === "claim" && stopped.open(stop())));
  const stop = f.work(() => {}, {}, client);
  await stopped.opened;
  const { ready, counters } = await f.status();
  assert.deepEqual([ready, counters.released], [1, 1]);
});

serverTest("a stop does not wait for ever for a handler", async (f) => {
  await f.client.enqueue("q", { payload: 1 });
  const started = gate();
  const stop = f.work(() => (started.open(), gate().opened), { graceMs: 0 });
  await started.opened;
  await assert.rejects(stop(), { code: "abandoned" });
  const { ready, counters } = await f.status();
  assert.deepEqual([ready, counters.completed], [1, 0]);
});

serverTest("a worker that cannot work says so", async (f) => {
  const stranger = new Client({ socketPath: f.socketPath, token: "wrong" });
  await assert.rejects(stranger.work("q", () => {}), { code: "unauthorized" });
  await assert.rejects(f.client.work("", () => {}), { code: "invalid" });
  await assert.rejects(f.client.work("q", () => {}, { concurrency: 0 }), /concurrency is 0/);
});

serverTest("progress needs no await, and cannot outlive its job", async (f) => {
  const client = await f.proxied(() => {});
  const handler = (job: Job) => {
    for (let i = 0; i < 100; i++) job.setProgress(i);
  };
  const stop = f.work(handler, {}, client);
  assert.equal((await f.client.enqueueAndWait("q", { payload: 1 })).state, "completed");
  await stop();
  assert.equal(f.requests.get("extend"), undefined);
  assert.deepEqual(f.errors, []);
});
