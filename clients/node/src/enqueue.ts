import { randomUUID } from "node:crypto";

import type { Ref, Schemas } from "./api.js";
import { type Connection, dayMs, pause, pollGapMs, repeat, requestTimeoutMs } from "./connection.js";
import { checkSize, HoldfastError } from "./errors.js";
import { aBoolean, anInteger, anything, aString, aStringMap, aTime, type Checks } from "./options.js";

type Times = "not_before" | "not_after";

/** A message to enqueue. Its fields are those of the HTTP API; a time may be a Date. */
export type Message<Payload = unknown> = Omit<Schemas["MessageIn"], "payload" | Times> & {
  /** Any value that JSON.stringify encodes. */
  payload: Payload;
} & { [Name in Times]?: Date | string };

/** These check only the types. The server checks the ranges. */
export const messageChecks: Checks<Message> = {
  payload: anything,
  id: aString,
  if_exists: aString,
  unique: aString,
  unique_for_ms: anInteger,
  unique_forever: aBoolean,
  key: aString,
  group: aString,
  priority: anInteger,
  delay_ms: anInteger,
  not_before: aTime,
  ttl_ms: anInteger,
  not_after: aTime,
  retention_ms: anInteger,
  kind: aString,
  headers: aStringMap,
};

export interface Enqueued extends Ref {
  /** The ID or unique key was already taken, and this is the message that has it. */
  kept: boolean;
  /** The state of a kept message. With unique_forever, it may be "failed". */
  state?: Schemas["State"];
}

type Ended = Exclude<Schemas["State"], "ready" | "scheduled" | "blocked" | "processing" | "unknown">;

/** How a message ended. Only a completed one has a result. */
export type Outcome<Result = unknown> = Omit<Schemas["Outcome"], "state" | "result" | "progress"> &
  ({ state: "completed"; result: Result } | { state: Exclude<Ended, "completed">; result?: undefined });

const liveStates: Schemas["State"][] = ["ready", "scheduled", "blocked", "processing"];
const maxRequestBytes = 17 << 20;

/** The least time for which an awaited outcome outlasts the longest retry. */
const outcomeMarginMs = 3_600_000;

/** The window of unique_forever, which is also the longest retention. */
const foreverMs = 100 * 365 * dayMs;

/** Short, so that waits that exceed the connection pool take turns. */
const waitMs = 5000;

export async function enqueue(
  connection: Connection,
  queue: string,
  message: Message,
  signal?: AbortSignal,
): Promise<Enqueued> {
  // This copy has strings for dates, and ignores later changes to the payload.
  const request: Schemas["EnqueueIn"] = JSON.parse(JSON.stringify({ ...message, queue }));
  checkSize("the message", request, maxRequestBytes);
  const generatedID = message.id === undefined ? timeOrderedID() : undefined;
  request.id ??= generatedID;
  const replaces = message.if_exists === "replace";
  if (message.unique === undefined && message.unique_for_ms === undefined && !message.unique_forever && !replaces) {
    // An ID is free again after the ack. This key also covers the remaining retries.
    request.unique = randomUUID();
    request.unique_for_ms = connection.retryMs + 2 * requestTimeoutMs;
  }

  async function send(repeated: boolean): Promise<Ref & Partial<Enqueued>> {
    if (!repeated || replaces) return connection.post("enqueue", request, signal);
    if (generatedID) {
      // A message that has failed no longer holds its ID, and perhaps not its unique key.
      const outcome = await connection.get("outcome", { queue, id: generatedID }, signal);
      if (outcome.ended_at) return outcome;
    }
    const reply = await connection.post("enqueue", { ...request, if_exists: "keep" }, signal);
    if (reply.id !== request.id && message.if_exists !== "keep") {
      throw new HoldfastError("duplicate", `enqueue: ${queue}/${reply.id} already has that unique key`);
    }
    return reply;
  }

  const { id, generation, kept, state } = await repeat(send, { limitMs: connection.retryMs, signal });
  if (kept && id !== generatedID) return { queue, id, generation, kept, state };
  return { queue, id, generation, kept: false };
}

/** Returns a UUIDv7, as the server would. */
function timeOrderedID(): string {
  const time = Date.now().toString(16).padStart(12, "0");
  return `${time.slice(0, 8)}-${time.slice(8)}-7${randomUUID().slice(15)}`;
}

export async function enqueueAndWait(
  connection: Connection,
  queue: string,
  message: Message,
  signal?: AbortSignal,
): Promise<Outcome> {
  const retention_ms = await retentionFor(connection, queue, message, signal);
  const { id, generation } = await enqueue(connection, queue, { ...message, retention_ms }, signal);
  const ref = { queue, id, generation };
  try {
    return await wait(connection, ref, signal);
  } catch (error) {
    if (error instanceof HoldfastError) error.ref = ref;
    throw error;
  }
}

/** Returns a retention that outlasts every wait, and is no shorter than the configured one. */
async function retentionFor(connection: Connection, queue: string, message: Message, signal?: AbortSignal) {
  let configured = message.retention_ms;
  if (configured !== undefined && configured < 0) return configured; // the server refuses it
  if (!configured) {
    const getStatus = () => connection.get("status", { queue: [queue] }, signal);
    const { queues } = await repeat(getStatus, { limitMs: connection.retryMs, signal });
    configured = queues[queue]?.settings?.retention_ms ?? 0;
  }
  // While it holds its unique key, a later call may be given this message.
  if (message.unique_forever) return foreverMs;
  const uniqueMs = message.unique ? (message.unique_for_ms ?? dayMs) : 0;
  return Math.max(configured, uniqueMs + connection.retryMs + outcomeMarginMs);
}

async function wait(connection: Connection, ref: Ref, signal?: AbortSignal): Promise<Outcome> {
  const poll = () => connection.post("wait-outcome", { ...ref, wait_ms: waitMs }, signal);
  for (;;) {
    const outcome = await repeat(poll, { limitMs: connection.retryMs, signal });
    if (outcome.state === "unknown") {
      throw new HoldfastError(
        "outcome_lost",
        `${ref.queue}/${ref.id} has no outcome: its queue was deleted, or it was first enqueued without a retention`,
      );
    }
    if (!liveStates.includes(outcome.state)) return outcome as Outcome;
    await pause(pollGapMs, signal);
  }
}
