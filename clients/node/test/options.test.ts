import assert from "node:assert/strict";
import { test } from "node:test";

import { Client, Fail, HoldfastError, PauseQueue, RetryAfter, Snooze } from "holdfast-client";

/** Plain JavaScript has no compiler to refuse these calls. None of them reaches a server. */
const client: any = new Client({ socketPath: "absent", retryMs: 0 });
const make = (type: any, ...args: unknown[]) => new type(...args);
const work = (options: unknown) => client.work("q", () => {}, options);
const enqueue = (fields: object) => client.enqueue("q", { payload: 1, ...fields });

const refusals: [field: string, text: RegExp, call: () => unknown][] = [
  ["delay", /did you mean delay_ms in the message\?/, () => client.enqueue("q", { payload: 1 }, { delay: 60000 })],
  ["delay", /did you mean delay_ms\?/, () => enqueue({ delay: 60000 })],
  ["notBefore", /did you mean not_before\?/, () => enqueue({ notBefore: undefined })],
  ["signal", /did you mean signal in the options\?/, () => enqueue({ signal: AbortSignal.abort() })],
  ["queue", /valid names: payload, id/, () => enqueue({ queue: "other" })],
  ["toString", /unknown name/, () => enqueue({ toString: 1 })],
  ["timeout", /valid names: signal$/, () => client.enqueueAndWait("q", { payload: 1 }, { timeout: 1 })],
  ["retention_ms", /is a string/, () => client.enqueueAndWait("q", { payload: 1, retention_ms: "1h" })],
  ["delay_ms", /is null/, () => enqueue({ delay_ms: null })],
  ["headers", /instance of Map/, () => enqueue({ headers: new Map([["a", "b"]]) })],
  ["headers", /values are strings/, () => enqueue({ headers: { a: NaN } })],
  ["options", /instance of AbortSignal/, () => work(new AbortController().signal)],
  ["concurency", /did you mean concurrency\?/, () => work({ concurency: 2 })],
  ["timeout", /did you mean timeoutMs\?/, () => work({ timeout: 2 })],
  ["retry", /did you mean retryBaseMs\?/, () => work({ retry: { base: 1 } })],
  ["timeoutMs", /is -1/, () => work({ timeoutMs: -1 })],
  ["timeoutMs", /is 2147483648/, () => work({ timeoutMs: 2 ** 31 })],
  ["maxExpiries", /is NaN/, () => work({ maxExpiries: NaN })],
  ["retryMaxMs", /is 1, must be an integer from 2 /, () => work({ retryBaseMs: 2, retryMaxMs: 1 })],
  ["signal", /instance of AbortController/, () => work({ signal: new AbortController() })],
  ["handler", /a function/, () => client.work("q", {})],
  ["socket", /did you mean socketPath\?/, () => make(Client, { socket: "s" })],
  ["token", /is an instance of Buffer,/, () => make(Client, { socketPath: "s", token: Buffer.from("secret") })],
  ["url", /valid URL/, () => make(Client, { url: "localhost:8080" })],
  ["singal", /did you mean signal\?/, () => client.get("status", {}, { singal: 1 })],
  ["delay_ms", /is NaN/, () => client.post("enqueue-batch", { queue: "q", messages: [{ payload: 1, delay_ms: NaN }] })],
  ["reason", /unknown name/, () => make(Fail, "no", { reason: 1 })],
  ["message", /a string/, () => make(RetryAfter, 1, { cause: 1 })],
  ["ms", /is NaN/, () => make(Snooze, NaN)],
  ["ms", /instance of Object/, () => make(PauseQueue, { ms: 1 })],
];

test("unknown options and invalid values are refused by name", async () => {
  for (const [field, message, call] of refusals) {
    await assert.rejects(async () => call(), { name: HoldfastError.name, code: "invalid", field, message }, `${call}`);
  }
});
