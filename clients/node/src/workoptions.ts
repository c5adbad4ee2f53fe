import { hostname } from "node:os";

import { dayMs } from "./connection.js";
import { describe, reasonFor } from "./failure.js";
import type { Job } from "./job.js";
import { aFunction, aSignal, aString, between, checkFields, type Checks, checkValue } from "./options.js";
import { maxDelayMs } from "./verdicts.js";

/** Durations are in milliseconds. */
export interface WorkOptions {
  /** Stops the worker gracefully. Default: it runs until the process ends. */
  signal?: AbortSignal;

  /** How many handlers run at once, up to 1,000. Default: 1. */
  concurrency?: number;

  /**
   * The length of a lease, from 100 ms to 24 hours. The worker renews it after a
   * third of this time, and learns of a cancellation then. Default: 30,000.
   */
  leaseMs?: number;

  /**
   * How long a handler may run before its signal aborts, up to 24 days. If it then
   * throws, that counts as a failure. Default: 0, which means no limit.
   */
  timeoutMs?: number;

  /**
   * The longest delay after a message's first failure. It doubles with each further
   * one, and the actual delay is random, from 0 to that time. Default: the shorter
   * of 2,000 and retryMaxMs.
   */
  retryBaseMs?: number;

  /** Where that doubling ends. Default: the longer of one hour and retryBaseMs. */
  retryMaxMs?: number;

  /**
   * A message fails when this many of its attempts have failed since its checkpoint
   * last changed. Default: 20.
   */
  maxFailures?: number;

  /**
   * A message fails when this many of its leases have expired since its checkpoint
   * last changed. A crash costs every message in the process one expiry, so a message
   * runs alone after its second, and always on the attempt that would fail it. With 1
   * there is no such attempt, and a crash fails them all. Default: 10.
   */
  maxExpiries?: number;

  /** How long handlers may run after a stop before their signals abort. Default: 20,000. */
  drainMs?: number;

  /**
   * How long the worker waits for a handler after a stop, a timeout or the loss of
   * its lease has aborted its signal. Default: 10,000.
   */
  graceMs?: number;

  /** Names the worker in listings, in at most 128 bytes. Default: the host name and the PID. */
  label?: string;

  /**
   * Receives the errors of handlers and of requests. A fault that lasts, such as an
   * outage, goes to one of the workers that use the server, at intervals that double
   * from 5 s to an hour. Default: a line on standard error.
   */
  onError?: (error: unknown, job?: Job) => void;
}

/** The options with their defaults. */
export type Settings = Required<WorkOptions>;

/** Node's timers cannot wait for 25 days. */
const maxTimerMs = 24 * dayMs;

const checks: Checks<WorkOptions> = {
  signal: aSignal,
  concurrency: between(1, 1000),
  leaseMs: between(100, dayMs),
  timeoutMs: between(0, maxTimerMs),
  retryBaseMs: between(1, maxDelayMs),
  retryMaxMs: between(1, maxDelayMs),
  maxFailures: between(1, Number.MAX_SAFE_INTEGER),
  maxExpiries: between(1, Number.MAX_SAFE_INTEGER),
  drainMs: between(0, dayMs),
  graceMs: between(0, dayMs),
  label: aString,
  onError: aFunction,
};

/** Checks the options and fills in the defaults. */
export function settingsOf(options: WorkOptions): Settings {
  checkFields("work", "options", options, checks);
  const retryBaseMs = options.retryBaseMs ?? Math.min(2000, options.retryMaxMs ?? Infinity);
  const retryMaxMs = options.retryMaxMs ?? Math.max(3_600_000, retryBaseMs);
  checkValue("work", "retryMaxMs", retryMaxMs, between(retryBaseMs, maxDelayMs));
  return {
    signal: options.signal ?? new AbortController().signal,
    concurrency: options.concurrency ?? 1,
    leaseMs: options.leaseMs ?? 30_000,
    timeoutMs: options.timeoutMs ?? 0,
    retryBaseMs,
    retryMaxMs,
    maxFailures: options.maxFailures ?? 20,
    maxExpiries: options.maxExpiries ?? 10,
    drainMs: options.drainMs ?? 20_000,
    graceMs: options.graceMs ?? 10_000,
    label: options.label ?? `${hostname().slice(0, 100)}:${process.pid}`,
    onError: options.onError ?? logError,
  };
}

/** Returns a random delay for a message with that many earlier failures ("full jitter"). */
export function retryDelayMs({ retryBaseMs, retryMaxMs }: Settings, failures: number): number {
  return Math.round(Math.random() * Math.min(retryMaxMs, retryBaseMs * 2 ** failures));
}

export function logError(error: unknown, job?: Job): void {
  const text = job ? `${job.queue}/${job.id}, attempt ${job.attempt}: ${reasonFor(error, job.signal)}` : describe(error);
  console.error(`holdfast: ${text}`);
}
