// A worker for `holdfast serve`.
import { readFileSync } from "node:fs";
import { request } from "node:http";
import { json } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";

if (process.argv.length !== 5) {
  console.error("usage: node worker.mjs SOCKET TOKEN_FILE QUEUE");
  process.exit(2);
}
const [socketPath, tokenFile, queue] = process.argv.slice(2);
const token = readFileSync(tokenFile, "utf8").trim();
const leaseMs = Number(process.env.LEASE_MS ?? 30000);

class Permanent extends Error {} // retrying cannot fix it
class LeaseLost extends Error {} // the message no longer belongs to this worker

// Replace this with your work. Return a result, or throw. Give up when signal aborts.
async function handle(message, signal) {
  const { n, fail = 0, seconds = 0 } = message.payload ?? {};
  // JSON.parse has already rounded a number beyond 2^53, so never use one.
  if (!(typeof n === "string" ? /^-?\d+$/.test(n) : Number.isSafeInteger(n))) {
    throw new Permanent("n must be an integer; send a large one as a string");
  }
  if (message.failures < fail) throw new Error("simulated failure");
  await sleep(seconds * 1000, null, { signal });
  return String(BigInt(n) ** 2n);
}

// Unlike a port, the socket cannot be taken over by a program that wants the token.
function post(route, body) {
  const headers = { Authorization: `Bearer ${token}`, "Content-Type": "application/json" };
  const signal = AbortSignal.timeout(90000);
  const options = { socketPath, path: `/v1/${route}`, method: "POST", headers, signal };
  return new Promise((resolve, reject) => request(options, resolve).on("error", reject).end(body));
}

// Sends a request, and repeats it for as long as the server is unavailable.
async function call(route, fields) {
  const body = JSON.stringify(fields);
  // The server may hang up on a large request, which would look like an outage.
  if (body.length > 65536) throw new Permanent("the result is too large");
  let response, reply;
  for (;;) {
    try {
      response = await post(route, body);
      reply = await json(response);
      if (response.statusCode < 500) break;
      console.error(`${route}: ${reply.error}`);
    } catch (error) {
      console.error(`${route}: ${error}`);
    }
    await sleep(1000);
  }
  if (response.statusCode === 200) return reply;
  throw new (["stale", "gone"].includes(reply.code) ? LeaseLost : Permanent)(reply.error);
}

// Extends the lease until signal aborts or the message is lost or cancelled.
async function keepLease(receipt, signal) {
  for (;;) {
    await sleep(leaseMs / 3, null, { signal });
    const { cancelling } = await call("extend", { receipt, lease_ms: leaseMs });
    if (cancelling) throw new Error("cancelled");
  }
}

async function work(message) {
  const { receipt } = message;
  const stop = new AbortController();
  keepLease(receipt, stop.signal).catch((error) => stop.abort(error));
  try {
    await call("ack", { receipt, result: await handle(message, stop.signal) });
  } catch (error) {
    if (error instanceof LeaseLost) throw error;
    // The server chooses the backoff. It ends a cancelled message instead.
    const limit = error instanceof Permanent ? 1 : 20;
    await call("retry", { receipt, cause: String(error).slice(0, 1000), max_failures: limit });
  } finally {
    stop.abort();
  }
}

for (;;) {
  const { deliveries } = await call("claim", { queue, lease_ms: leaseMs, wait_ms: 20000 });
  for (const message of deliveries) {
    try {
      await work(message);
    } catch (error) {
      if (!(error instanceof LeaseLost)) throw error;
      console.error(error.message);
    }
  }
}
