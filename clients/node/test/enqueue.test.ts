import assert from "node:assert/strict";
import { lchownSync } from "node:fs";

import { Client, Fail, type HoldfastError, type Message } from "holdfast-client";

import { type Fixture, serverTest } from "./fixture.js";

/** Returns a client whose first enqueue loses its reply, after meanwhile has run. */
function losingFirstReply(f: Fixture, meanwhile: () => Promise<unknown> = async () => {}) {
  let lost = false;
  return f.proxied(async (route) => {
    if (route !== "enqueue" || lost) return;
    lost = true;
    await meanwhile();
    return "drop";
  });
}

const lostReplies: [name: string, message: Omit<Message, "payload">, settle?: "ack" | "fail"][] = [
  ["is pending", {}],
  ["has completed", {}, "ack"],
  ["has failed", {}, "fail"],
  ["has its own ID and is pending", { id: "a" }],
  ["has its own ID and has completed", { id: "a" }, "ack"],
  ["has a unique key and has completed", { unique: "u" }, "ack"],
];
for (const [name, message, settle] of lostReplies) {
  serverTest(`a lost reply adds no second message if the first ${name}`, async (f) => {
    const client = await losingFirstReply(f, async () => settle && f.client.post(settle, { receipt: await f.claim() }));
    const { kept } = await client.enqueue("q", { ...message, payload: 1 });
    assert.equal(kept, message.id !== undefined);
    assert.equal((await f.status()).counters.enqueued, 1);
  });
}

serverTest("a duplicate is refused, also if the refusal is lost", async (f) => {
  await f.client.enqueue("q", { id: "a", unique: "u", payload: 1 });
  await assert.rejects(f.client.enqueue("q", { id: "a", payload: 2 }), { code: "duplicate", uncertain: false });
  const client = await losingFirstReply(f);
  await assert.rejects(client.enqueue("q", { unique: "u", payload: 2 }), { code: "duplicate" });
});

serverTest("keep reports the state of the holder", async (f) => {
  const file = { unique: "a.jpg", unique_forever: true, if_exists: "keep", payload: 1 } as const;
  const first = await f.client.enqueue("q", file);
  assert.deepEqual(await f.client.enqueue("q", file), { ...first, kept: true, state: "ready" });
});

serverTest("errors are typed, and invalid input changes nothing", async (f) => {
  await assert.rejects(f.client.enqueue("q", { payload: 1, priority: -1 }), (error: HoldfastError) => {
    assert.deepEqual([error.code, error.status, error.body?.field], ["invalid", 400, "priority"]);
    return true;
  });
  await assert.rejects(f.client.enqueue("q", { payload: "x".repeat(18 << 20) }), { code: "too_large" });
  // @ts-expect-error The generated types know the values.
  await assert.rejects(f.client.enqueue("q", { payload: 1, if_exists: "ignore" }), { code: "invalid" });
  assert.equal(await f.status(), undefined);

  await f.kill();
  const impatient = new Client({ socketPath: f.socketPath, retryMs: 100 });
  await assert.rejects(impatient.enqueue("q", { payload: 1 }), { code: "unreachable", uncertain: false });
  await assert.rejects(f.client.enqueue("q", { payload: 1 }, { signal: AbortSignal.timeout(100) }), {
    name: "TimeoutError",
  });
});

serverTest("nothing is sent to another user's socket", async (f, t) => {
  if (process.geteuid?.() !== 0) {
    const reason = "only root can give a file away";
    assert.notEqual(process.env.HOLDFAST_REQUIRE_ALL, "1", reason);
    return t.skip(reason);
  }
  lchownSync(f.socketPath, 65534, 65534);
  const client = new Client({ socketPath: f.socketPath, token: f.token, retryMs: 0 });
  await assert.rejects(client.enqueue("q", { payload: 1 }), { message: /belongs to another user/, uncertain: false });
});

serverTest("enqueueAndWait knows an outcome that came before the wait", async (f) => {
  const client = await losingFirstReply(f, async () => f.client.post("ack", { receipt: await f.claim(), result: 49 }));
  const outcome = await client.enqueueAndWait<number>("q", { payload: 7, retention_ms: 1 });
  assert.ok(outcome.state === "completed");
  assert.equal(outcome.result satisfies number, 49);
});

serverTest("enqueueAndWait does not shorten the queue's retention", async (f) => {
  const retention_ms = 30 * 86_400_000;
  await f.client.post("configure", { queue: "q", retention_ms });
  f.work(() => {});
  const client = await f.proxied(() => {});
  await client.enqueueAndWait("q", { payload: 1 });
  assert.equal(JSON.parse(f.requests.get("enqueue")!).retention_ms, retention_ms);
});

serverTest("enqueueAndWait reports a failure, and throws if the outcome is deleted", async (f) => {
  const stop = f.work(() => Promise.reject(new Fail("no such user")));
  const { state, error } = await f.client.enqueueAndWait("q", { payload: 1 });
  assert.deepEqual([state, error], ["failed", "no such user"]);
  // @ts-expect-error The type has no such state.
  assert.ok(state !== "unknown");
  await stop();

  const client = await f.proxied(async (route) => {
    if (route === "enqueue") await f.client.post("delete-queue", { queue: "q" });
  });
  await assert.rejects(client.enqueueAndWait("q", { id: "a", payload: 1 }), (error: HoldfastError) => {
    assert.deepEqual([error.code, error.ref?.id], ["outcome_lost", "a"]);
    return true;
  });
});

serverTest("enqueueAndWait reports an expiry, even without a worker", async (f) => {
  for (const limit of [{ ttl_ms: 100 }, { not_after: new Date("2020-01-01") }]) {
    assert.equal((await f.client.enqueueAndWait("q", { ...limit, payload: 1 })).state, "expired");
  }
});

serverTest("a full queue refuses a new message, but not the repeat of its last one", async (f) => {
  await f.client.post("configure", { queue: "q", max_pending: 1 });
  const client = await losingFirstReply(f);
  await client.enqueue("q", { payload: 1 });
  await assert.rejects(client.enqueue("q", { payload: 2 }), { code: "queue_full", uncertain: false });
});

serverTest("more waits than the server has connections all end", async (f) => {
  const numbers = [...Array(300).keys()];
  const outcomes = Promise.all(numbers.map((n) => f.client.enqueueAndWait("q", { payload: n })));
  await f.until(async () => (await f.status())?.ready === numbers.length);
  f.work<number>((job) => job.payload, { concurrency: 300 });
  assert.deepEqual((await outcomes).map((outcome) => outcome.result), numbers);
  assert.deepEqual(f.errors, []);
});

serverTest("an invalid number or date is refused instead of ignored", async (f) => {
  for (const option of [{ delay_ms: NaN }, { not_before: new Date("tomorrow") }, { retention_ms: NaN }]) {
    const refusal = { code: "invalid", message: new RegExp(Object.keys(option)[0]!) };
    await assert.rejects(f.client.enqueue("q", { payload: 1, ...option }), refusal);
    await assert.rejects(f.client.enqueueAndWait("q", { payload: 1, ...option }), refusal);
  }
});
