// What a handler may throw, and why its signal may abort.

import { dayMs } from "./connection.js";

const maxDelayMs = 100 * 365 * dayMs;

/** Rounds a delay into the range that the server accepts. */
function delay(ms: number): number {
  if (typeof ms !== "number" || Number.isNaN(ms)) throw new RangeError(`the delay is ${ms}, must be a number`);
  return Math.min(Math.max(Math.ceil(ms), 0), maxDelayMs);
}

/** Fails the message without further attempts. */
export class Fail extends Error {
  override readonly name = "Fail";
}

/** Counts a failure, and retries after exactly ms milliseconds. */
export class RetryAfter extends Error {
  override readonly name = "RetryAfter";
  readonly ms: number;

  constructor(ms: number, message?: string, options?: ErrorOptions) {
    super(message, options);
    this.ms = delay(ms);
  }
}

/** Delivers the message again after ms milliseconds, without counting a failure. */
export class Snooze extends Error {
  override readonly name = "Snooze";
  readonly ms: number;

  constructor(ms: number) {
    super(`for ${ms} ms`);
    this.ms = delay(ms);
  }
}

export abstract class Pause extends Error {
  readonly ms: number;

  constructor(ms: number) {
    super(`for ${ms} ms`);
    this.ms = ms > 0 ? delay(ms) : 1000; // a missing Retry-After must not cause a busy loop
  }
}

/**
 * Returns the message without counting a failure and, in the same commit, pauses
 * its queue for all workers. Unless ms is positive, the pause lasts one second.
 */
export class PauseQueue extends Pause {
  override readonly name = "PauseQueue";
}

/** Like PauseQueue, but pauses only the message's group, if it has one. */
export class PauseGroup extends Pause {
  override readonly name = "PauseGroup";
}

/** The reason of a job's signal. */
export class Interrupted extends Error {
  override readonly name = "Interrupted";

  /**
   * - lease_lost: the message is gone, or another worker may have it.
   * - cancelled: somebody cancelled the message.
   * - stopping: the worker is stopping, and its drainMs have passed.
   */
  readonly code: "lease_lost" | "cancelled" | "stopping";

  constructor(code: Interrupted["code"], options?: ErrorOptions) {
    super(`the job was interrupted: ${code}`, options);
    this.code = code;
  }
}
