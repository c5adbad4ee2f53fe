import type { Body, Posts, Reply, Schemas } from "./api.js";
import { pause, Stopwatch } from "./connection.js";
import type { Message } from "./enqueue.js";
import { checkSize, HoldfastError, isLost, isTemporary } from "./errors.js";
import { reasonFor, storedError } from "./failure.js";
import { FollowUps } from "./followups.js";
import { causes, Fail, Interrupted, Pause, PauseGroup, Release, RetryAfter, Snooze, verdictIn } from "./verdicts.js";
import { retryDelayMs, type Settings } from "./workoptions.js";

/** One attempt at a message. Its data fields are those of a delivery in the HTTP API. */
export interface Job<Payload = unknown, Checkpoint = unknown>
  extends Omit<Schemas["Delivery"], "payload" | "checkpoint" | "deadline"> {
  /** The parsed JSON value. Nothing checks that it has this type. */
  payload: Payload;

  /** The value that this or an earlier attempt last saved, if any. */
  checkpoint?: Checkpoint;

  /**
   * Replaces the checkpoint with a JSON value of at most 64 KiB, which is durable
   * when the promise resolves. It waits for a server that is down, and rejects if
   * the lease is lost. Saves are applied in the order of the calls.
   */
  saveCheckpoint(checkpoint: Checkpoint): Promise<void>;

  /**
   * Attaches a message, as for `enqueue`, without sending anything. If the handler
   * returns, it is enqueued in the same commit as the ack, regardless of the queue's
   * max_pending. On any other end it is dropped. An attempt may add 10,000 messages
   * or 32 MiB.
   *
   * It throws a HoldfastError for a malformed message, beyond those limits, and after
   * the handler has ended. If it has thrown, or the server refuses a follow-up,
   * nothing is enqueued and the attempt counts as a failure.
   */
  followUp<Next>(queue: string, message: Message<Next>): void;

  /** Aborts with an {@link Interrupted} when the handler should give up and throw. */
  signal: AbortSignal;

  /**
   * Reports a JSON value of at most 1 KiB for the dashboard and the outcome, without
   * waiting for the server. The worker sends the latest one about once a second.
   */
  setProgress(progress: unknown): void;
}

/**
 * Processes one message. Returning completes it, even after an interruption, and
 * the value is its result. Throwing retries it with a backoff, unless the error is
 * a Fail, RetryAfter, Snooze, PauseGroup or PauseQueue, or has one as its cause.
 */
export type Handler<Payload = unknown, Checkpoint = unknown> = (job: Job<Payload, Checkpoint>) => unknown;

/** What an attempt needs from its worker. */
export interface Host {
  readonly options: Settings;

  /** Sends a request, and repeats it while the server is unavailable. */
  send<Route extends keyof Posts>(route: Route, body: Body<Posts[Route]>): Promise<Reply<Posts[Route]>>;

  report(error: unknown, job: Job): void;
}

const maxResultBytes = 16 << 10;
const maxCheckpointBytes = 64 << 10;
const maxReasonLength = 256;
const maxProgressBytes = 1024;
const progressEveryMs = 1000;
const fullDelayMs = 30_000;

/** An Attempt runs the handler for one delivery, renews its lease and settles it. */
export class Attempt {
  readonly #host: Host;
  readonly #receipt: string;
  readonly #job: Job;
  readonly #interrupted = new AbortController();
  readonly #renewals = new AbortController();
  readonly #followUps = new FollowUps();
  #returned = false;

  /** The JSON text of the checkpoint that was delivered. */
  readonly #firstCheckpoint?: string;

  /** This attempt has saved a different checkpoint, so earlier failures and expiries no longer count. */
  advanced = false;

  /** Resolves when all requested saves have ended. */
  #saves: Promise<unknown> = Promise.resolve();

  /** The latest progress, until it is sent. */
  #progress?: unknown;

  /** The pause that the handler has thrown. Without a group, it is for the queue. */
  pause?: { error: Pause; group?: string };

  constructor(host: Host, delivery: Schemas["Delivery"]) {
    this.#host = host;
    this.#receipt = delivery.receipt;
    this.#firstCheckpoint = JSON.stringify(delivery.checkpoint);
    this.#job = {
      ...delivery,
      signal: this.#interrupted.signal,
      saveCheckpoint: (checkpoint) => this.#save(checkpoint),
      followUp: (queue, message) => {
        if (this.#returned) {
          throw new HoldfastError("invalid", "followUp: the handler has ended; await the code that adds follow-ups");
        }
        this.#followUps.add(queue, message);
      },
      setProgress: (progress) => {
        checkSize("the progress", progress, maxProgressBytes);
        this.#progress = snapshot(progress);
      },
    };
  }

  interrupt(code: Interrupted["code"], cause?: unknown): void {
    this.#interrupted.abort(new Interrupted(code, cause === undefined ? undefined : { cause }));
  }

  stopRenewing(): void {
    this.#renewals.abort();
  }

  /** Resolves when the message is settled or lost. It never rejects. */
  async run(handler: Handler): Promise<void> {
    void this.#keepLease();
    try {
      await this.#handle(handler).then(
        (result) => this.#ack(result),
        (error) => this.#giveBack(error),
      );
    } catch (error) {
      // A repeated settlement is refused if the first one took effect.
      const expected = isLost(error) && (error.uncertain || this.#interrupted.signal.aborted);
      if (!expected) this.#host.report(error, this.#job);
    } finally {
      this.stopRenewing(); // not earlier, because the store may keep the settlement waiting
    }
  }

  async #handle(handler: Handler): Promise<unknown> {
    try {
      return await handler(this.#job);
    } finally {
      await this.#saves;
      this.#returned = true;
      this.#progress = undefined;
    }
  }

  async #keepLease(): Promise<void> {
    const { signal } = this.#renewals;
    const renewEveryMs = this.#host.options.leaseMs / 3;
    let sinceRenewal = new Stopwatch();
    for (;;) {
      const left = Math.max(0, renewEveryMs - sinceRenewal.elapsedMs);
      await pause(Math.min(left, progressEveryMs), signal);
      if (signal.aborted) return;
      if (left > progressEveryMs && this.#progress === undefined) continue;
      sinceRenewal = new Stopwatch();
      try {
        await this.#extend();
      } catch (error) {
        if (signal.aborted || (this.#returned && isLost(error))) return;
        this.#host.report(error, this.#job);
        if (isLost(error)) return;
      }
    }
  }

  async #extend(): Promise<void> {
    const progress = this.#progress;
    this.#progress = undefined;
    const renewal = { receipt: this.#receipt, lease_ms: this.#host.options.leaseMs };
    const { cancelling } = await this.#send("extend", { ...renewal, progress }).catch((error) => {
      if (progress === undefined || isLost(error)) throw error;
      return this.#send("extend", renewal); // the progress must not cost the lease
    });
    if (cancelling) this.interrupt("cancelled");
  }

  async #save(value: unknown): Promise<void> {
    checkSize("the checkpoint", value, maxCheckpointBytes);
    const checkpoint = snapshot(value);
    const saved = this.#saves.then(async () => {
      await this.#send("checkpoint", { receipt: this.#receipt, checkpoint });
      this.advanced ||= JSON.stringify(checkpoint) !== this.#firstCheckpoint;
    });
    this.#saves = saved.catch(() => {});
    await saved;
    this.#job.checkpoint = checkpoint;
  }

  /** Sends a request for the running handler, and interrupts that if the lease is lost. */
  async #send<Route extends keyof Posts>(route: Route, body: Body<Posts[Route]>) {
    try {
      return await this.#host.send(route, body);
    } catch (error) {
      if (isLost(error) && !this.#returned) this.interrupt("lease_lost", error);
      throw error;
    }
  }

  async #ack(result: unknown): Promise<void> {
    // Another attempt would repeat the work for the same unusable result.
    const fail = (cause: unknown) => this.#retry(new Fail("the result cannot be stored", { cause }));
    try {
      checkSize("the result", result, maxResultBytes);
    } catch (error) {
      return fail(error);
    }
    const { messages, refusal } = this.#followUps;
    if (refusal) return this.#retry(refusal);
    try {
      const follow_ups = messages.length > 0 ? messages : undefined;
      await this.#host.send("ack", { receipt: this.#receipt, result, follow_ups });
    } catch (error) {
      if (isTemporary(error)) return this.#giveBack(new Snooze(fullDelayMs));
      if (messages.length > 0 && refusesFollowUps(error)) {
        return this.#retry(new Error("a follow-up was refused", { cause: error }));
      }
      if (!isInvalid(error)) throw error;
      await fail(error);
    }
  }

  async #giveBack(error: unknown): Promise<void> {
    const reason = reasonFor(error, this.#interrupted.signal);
    const release = { receipt: this.#receipt, error: reason.slice(0, maxReasonLength) };
    const verdict = verdictIn(error);
    if (verdict !== error && (verdict instanceof Snooze || verdict instanceof Pause)) {
      this.#host.report(error, this.#job); // the wrapper says why
    }
    if (verdict instanceof Snooze) {
      await this.#host.send("release", { ...release, delay_ms: verdict.ms });
    } else if (verdict instanceof Pause) {
      const group = verdict instanceof PauseGroup ? this.#job.group : undefined;
      this.pause = { error: verdict, group };
      await this.#host.send("release", { ...release, pause_ms: verdict.ms, pause_group: group });
    } else if (verdict instanceof Release || this.#excuses(error)) {
      // A cancelled message ends here.
      await this.#host.send("release", release);
    } else {
      await this.#retry(error);
    }
  }

  /** Reports whether the error comes from an interruption that is not the message's fault. */
  #excuses(error: unknown): boolean {
    const reason: Interrupted | undefined = this.#interrupted.signal.reason;
    if (!reason || reason.code === "timeout") return false;
    // Libraries report an abort in many ways, so only a verdict of its own counts during a stop.
    return reason.code !== "stopping" || !verdictIn(error) || causes(error).includes(reason);
  }

  async #retry(error: unknown): Promise<void> {
    const { options } = this.#host;
    const verdict = verdictIn(error);
    const failures = this.advanced ? 0 : this.#job.failures;
    this.#host.report(error, this.#job);
    await this.#host.send("retry", {
      receipt: this.#receipt,
      error: storedError(error, this.#interrupted.signal),
      delay_ms: verdict instanceof RetryAfter ? verdict.ms : retryDelayMs(options, failures),
      // Unlike the route fail, retry always finds a free failed name.
      max_failures: verdict instanceof Fail ? 1 : options.maxFailures,
    });
  }
}

/** Copies a value, which the handler may change while a request waits. */
function snapshot(value: unknown): unknown {
  return JSON.parse(JSON.stringify(value) ?? "null");
}

function isInvalid(error: unknown): boolean {
  return error instanceof HoldfastError && (error.status === 400 || error.status === 413);
}

/** Reports whether an ack with follow-ups was refused because of them. */
function refusesFollowUps(error: unknown): boolean {
  if (!(error instanceof HoldfastError) || error.field === "result") return false;
  if (error.body?.refused) return true;
  return isInvalid(error) || (error.status === 409 && !isLost(error));
}
