// What a handler may throw, and why its signal may abort.

import { dayMs } from "./connection.js";
import { anything, aString, type Check, checkFields, type Checks, checkValue } from "./options.js";

export const maxDelayMs = 100 * 365 * dayMs;

/** Limits the search through the causes of an error, which may form a cycle. */
const maxCauses = 16;

const aNumber: Check = (value) => (typeof value === "number" && !Number.isNaN(value) ? undefined : "a number");
const errorChecks: Checks<ErrorOptions> = { cause: anything };

/** Checks the arguments that a verdict passes on to Error. */
function checkReason(call: string, message: string | undefined, options: ErrorOptions = {}): void {
  if (message !== undefined) checkValue(call, "message", message, aString);
  checkFields(call, "options", options, errorChecks);
}

/** Rounds a delay into the range that the server accepts. */
function delay(call: string, ms: number): number {
  checkValue(call, "ms", ms, aNumber);
  return Math.min(Math.max(Math.ceil(ms), 0), maxDelayMs);
}

/** Fails the message without further attempts. */
export class Fail extends Error {
  override readonly name = "Fail";

  constructor(message?: string, options?: ErrorOptions) {
    super(message, options);
    checkReason("Fail", this.message, options); // new Fail(error) is clear enough
  }
}

/** Counts a failure, and retries after exactly ms milliseconds. */
export class RetryAfter extends Error {
  override readonly name = "RetryAfter";
  readonly ms: number;

  constructor(ms: number, message?: string, options?: ErrorOptions) {
    super(message, options);
    checkReason("RetryAfter", message, options);
    this.ms = delay("RetryAfter", ms);
  }
}

/** Delivers the message again after ms milliseconds, without counting a failure. */
export class Snooze extends Error {
  override readonly name = "Snooze";
  readonly ms: number;

  constructor(ms: number) {
    super(`snoozed for ${ms} ms`);
    this.ms = delay("Snooze", ms);
  }
}

export abstract class Pause extends Error {
  readonly ms: number;

  constructor(ms: number) {
    super(`paused for ${ms} ms`);
    this.ms = delay(new.target.name, ms || 0) || 1000; // a missing Retry-After must not cause a busy loop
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

/** Returns a message at once, without counting a failure. Only the worker throws it. */
export class Release extends Error {
  override readonly name = "Release";
}

/** In an AggregateError, the earliest of these decides. */
const verdicts = [Fail, RetryAfter, Release, Pause, Snooze];

export function isVerdict(error: unknown): boolean {
  return verdicts.some((verdict) => error instanceof verdict);
}

/**
 * Returns the verdict that a thrown value is or has as a cause, or undefined for an
 * ordinary error. In an AggregateError, no verdict can hide a failure.
 */
export function verdictIn(error: unknown): Error | undefined {
  for (const cause of causes(error)) {
    if (isVerdict(cause)) return cause;
    if (!(cause instanceof AggregateError) || cause.errors.length === 0) continue;
    const parts = cause.errors.map((part) => causes(part).find(isVerdict));
    const possible = parts.includes(undefined) ? [Fail, RetryAfter] : verdicts;
    return possible.flatMap((verdict) => parts.filter((part) => part instanceof verdict))[0];
  }
  return undefined;
}

/** Returns a thrown Error, its cause, the cause of that, and so on. */
export function causes(error: unknown): Error[] {
  const chain: Error[] = [];
  try {
    for (; error instanceof Error && chain.length < maxCauses; error = error.cause) chain.push(error);
  } catch {
    // A getter has thrown. The message must still be settled.
  }
  return chain;
}

/** The reason of a job's signal. */
export class Interrupted extends Error {
  override readonly name = "Interrupted";

  /**
   * - lease_lost: the message is gone, or another worker may have it.
   * - cancelled: somebody cancelled the message.
   * - stopping: the worker is stopping, and its drainMs have passed.
   * - timeout: the handler has run for timeoutMs.
   */
  readonly code: "lease_lost" | "cancelled" | "stopping" | "timeout";

  constructor(code: Interrupted["code"], options?: ErrorOptions) {
    super(`the job was interrupted: ${code}`, options);
    this.code = code;
  }
}
