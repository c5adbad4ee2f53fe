// A crash costs every message in the process one lease expiry, and the store cannot
// tell which of them caused it. So a message that has been reaped repeatedly is a
// suspect, and runs alone: all workers of the process stop claiming, and the suspect
// is held until their other messages are settled. Go's worker has the same rule.
//
// Neither the wait nor the run stops the claims for more than one lease, unless the
// suspect's next expiry would fail it. Such a last attempt is not held beside a
// handler, whose crash would fail it. It is released, and claimed again when the
// process is idle.
//
// Only the expiries since the checkpoint last changed count.

import { Condition } from "./condition.js";
import type { Slot } from "./slot.js";

/** One expiry is usual after any crash, and should not slow down the restart. */
const suspectExpiries = 2;

/** This many times maxExpiries fail a message, however often its checkpoint changes. */
const totalExpiriesFactor = 100;

/**
 * How long a handler can keep a last attempt from starting, and a last attempt can
 * stop the claims. Either may be waiting for a message of another queue.
 */
const longRunningMs = 600_000;

/** The interval at which a wait notices a time limit or a saved checkpoint. */
const recheckMs = 100;

const maxSurvivors = 10_000;

/** Reports whether a message with that many expiries may have to run alone. */
export function maySuspect(expiries: number, maxExpiries: number): boolean {
  return expiries >= suspectExpiries || expiries + 1 >= maxExpiries;
}

/** Reports whether a message that was reaped before fails at its next expiry. */
function isLastAttempt({ delivery, attempt, options }: Slot): boolean {
  const { expiries, uncounted_expiries = 0 } = delivery;
  const counted = attempt.advanced ? 0 : expiries - uncounted_expiries;
  const limit = options.maxExpiries;
  return expiries > 0 && (counted + 1 >= limit || expiries + 1 >= totalExpiriesFactor * limit);
}

/** A stuck handler may never return, so nothing waits for it. */
function delaysLastAttempt(slot: Slot): boolean {
  return !slot.stuck && (!slot.running || slot.ageMs < longRunningMs);
}

function keyOf({ delivery }: Slot): string {
  return JSON.stringify([delivery.queue, delivery.id, delivery.generation]);
}

class Isolation {
  readonly #changed = new Condition();

  /** The unsettled messages of all workers. */
  readonly #slots = new Set<Slot>();

  /** Those of the slots that are held or were started as suspects. */
  readonly #suspects = new Set<Slot>();

  /** Claims in progress, whose messages a crash would affect too. */
  #claims = 0;

  /**
   * The worker that has released a last attempt. It makes the next claim, when the
   * process is idle or, in case another process has taken the message, at `until`.
   */
  #postponed?: { worker: object; until: number };

  /**
   * The expiries of the suspects that were returned without crashing this process.
   * A message that keeps snoozing would otherwise stop the others at every delivery.
   */
  readonly #survivors = new Map<string, number>();

  /** Calls claim once no suspect forbids it. It rejects if signal aborts before then. */
  async whenAllowed<T>(worker: object, signal: AbortSignal, claim: () => Promise<T>): Promise<T> {
    while (!signal.aborted && !this.#allowsClaim(worker)) await this.#changed.wait(signal, recheckMs);
    const postponed = this.#postponed?.worker === worker ? this.#postponed : undefined;
    this.#claims++;
    try {
      signal.throwIfAborted();
      return await claim();
    } finally {
      this.#claims--;
      if (this.#postponed === postponed) this.#postponed = undefined;
      this.#changed.notify();
    }
  }

  #allowsClaim(worker: object): boolean {
    if (this.#suspectStopsClaims()) return false;
    if (!this.#postponed) return true;
    if (this.#postponed.worker !== worker) return false;
    return performance.now() >= this.#postponed.until || ![...this.#slots].some(delaysLastAttempt);
  }

  #suspectStopsClaims(): boolean {
    return [...this.#suspects].some((slot) => {
      if (slot.stuck) return false;
      if (!slot.started) return true;
      if (isLastAttempt(slot)) return slot.ageMs < longRunningMs;
      return !slot.attempt.advanced && slot.ageMs < slot.options.leaseMs;
    });
  }

  /** Reports whether the messages of a claim that has just returned may start. */
  admits(worker: object): boolean {
    return !this.#suspectStopsClaims() && (!this.#postponed || this.#postponed.worker === worker);
  }

  isSuspect(slot: Slot): boolean {
    if (isLastAttempt(slot)) return true;
    const { expiries, uncounted_expiries = 0 } = slot.delivery;
    return expiries - uncounted_expiries >= suspectExpiries && this.#survivors.get(keyOf(slot)) !== expiries;
  }

  /**
   * Stops the claims for a suspect. It returns false for a last attempt that must
   * be released. The worker must then claim again, or call leave.
   */
  hold(worker: object, slot: Slot): boolean {
    if (isLastAttempt(slot) && [...this.#slots].some((other) => other.running && delaysLastAttempt(other))) {
      this.#postponed = { worker, until: performance.now() + slot.options.leaseMs };
      return false;
    }
    this.#suspects.add(slot);
    return true;
  }

  /** Waits until a held suspect may start, or until giveUp returns true. */
  async waitUntilAlone(slot: Slot, signal: AbortSignal, giveUp: () => boolean): Promise<void> {
    do {
      await this.#changed.wait(signal, recheckMs); // at first, for the end of its own claim
    } while (!signal.aborted && !giveUp() && !this.#mayStart(slot));
  }

  #mayStart(slot: Slot): boolean {
    const others = [...this.#slots].filter((other) => other !== slot && !other.stuck);
    if (others.some((other) => isLastAttempt(other) && delaysLastAttempt(other))) return false;
    if (isLastAttempt(slot)) return this.#claims === 0 && !others.some(delaysLastAttempt);
    return (this.#claims === 0 && others.length === 0) || slot.ageMs >= slot.options.leaseMs;
  }

  /** Records that the handler of a suspect has thrown. */
  noteSurvivor(slot: Slot): void {
    if (this.#survivors.size >= maxSurvivors) this.#survivors.clear();
    this.#survivors.set(keyOf(slot), slot.delivery.expiries);
  }

  add(slot: Slot): void {
    this.#slots.add(slot);
  }

  remove(slot: Slot): void {
    this.#slots.delete(slot);
    this.#suspects.delete(slot);
    this.#changed.notify();
  }

  /** Lets other workers claim although this one has postponed a last attempt. */
  leave(worker: object): void {
    if (this.#postponed?.worker === worker) this.#postponed = undefined;
  }
}

/** A crash ends all workers of the process, whatever their queue or server. */
export const isolation = new Isolation();
