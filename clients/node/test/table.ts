// Reads worker-scenarios.txt, the rules that all of Holdfast's workers share, and
// performs the actions of its jobs. docs/internals/testing.md describes the format.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";

import { Fail, type Job, type Message, PauseGroup, PauseQueue, RetryAfter, Snooze, type WorkOptions } from "holdfast-client";

/** One thing that a job does: a verb and its arguments. */
export type Action = string[];

/** A line has the form "VERB WORDS: ACTION, ACTION => WORDS". Only the verb is required. */
export interface Line {
  number: number;
  verb: string;
  words: string[];
  job: Action[];
  want: string[];
}

export interface Scenario {
  name: string;
  lines: Line[];
}

/** Returns the scenarios for which Node's worker has the features. */
export function loadScenarios(): Scenario[] {
  const text = readFileSync(new URL("worker-scenarios.txt", import.meta.url), "utf8");
  const scenarios: (Scenario & { needs: string[] })[] = [];
  let features: string[] | undefined;
  for (const [index, source] of text.split("\n").entries()) {
    if (/^\s*(#|$)/.test(source)) continue;
    const line = parseLine(index + 1, source);
    if (line.verb === "worker") {
      if (line.words[0] === "node") features = line.words.slice(1);
    } else if (line.verb === "scenario") {
      scenarios.push({ name: source.slice("scenario ".length), lines: [], needs: [] });
    } else if (line.verb === "needs") {
      scenarios.at(-1)!.needs = line.words;
    } else if (line.verb !== "quick") {
      scenarios.at(-1)!.lines.push(line);
    }
  }
  assert.ok(features, "the table does not list the worker node");
  return scenarios.filter(({ needs }) => needs.every((feature) => features.includes(feature)));
}

function parseLine(number: number, source: string): Line {
  const [left = "", want = ""] = source.split(" => ");
  const [head = "", job] = left.split(": ");
  const [verb = "", ...rest] = words(head);
  return { number, verb, words: rest, job: job?.split(", ").map(words) ?? [], want: words(want) };
}

/** Splits text at the spaces outside double quotes, and removes the quotes. */
function words(text: string): string[] {
  return (text.match(/(?:[^\s"]|"[^"]*")+/g) ?? []).map((word) => word.replaceAll('"', ""));
}

/** Converts words of the form NAME=VALUE. */
export function fields(words: string[]): Record<string, string> {
  return Object.fromEntries(words.map((word) => word.split("=")));
}

/** Converts the words "ID NAME=VALUE..." to a message. */
export function messageOf([id, ...rest]: string[]): Message {
  const typed = (value: string) => (/^(\d+|true)$/.test(value) ? JSON.parse(value) : value);
  const values = Object.entries(fields(rest)).map(([name, value]) => [name, typed(value)]);
  return { id, payload: 1, ...Object.fromEntries(values) };
}

const unitMs: Record<string, number> = { ms: 1, s: 1000, m: 60_000, h: 3_600_000 };

/** Converts a duration such as "5m" to milliseconds. */
export function durationMs(text: string): number {
  return parseInt(text) * unitMs[text.replace(/^\d+/, "")]!;
}

/** The table names options after the flags of `holdfast work`. */
const optionFor: Record<string, (value: string) => WorkOptions> = {
  "attempt-timeout": (value) => ({ timeoutMs: durationMs(value) }),
  "base-delay": (value) => ({ retryBaseMs: durationMs(value) }),
  "max-delay": (value) => ({ retryMaxMs: durationMs(value) }),
  "max-expiries": (value) => ({ maxExpiries: Number(value) }),
  "max-failures": (value) => ({ maxFailures: Number(value) }),
  "save-result": () => ({}), // a handler needs no option for that
  drain: (value) => ({ drainMs: durationMs(value) }),
  lease: (value) => ({ leaseMs: durationMs(value) }),
};

export function optionsOf(words: string[]): WorkOptions {
  return Object.assign({}, ...Object.entries(fields(words)).map(([name, value]) => optionFor[name]!(value)));
}

/** The effect of a job that has begun to hang. */
export const waiting = "waiting";

/** Performs the actions of one attempt, and passes its effects to record. */
export async function perform(job: Job, actions: Action[], record: (effect: string) => void): Promise<unknown> {
  const interrupt = new Promise((resolve) => job.signal.addEventListener("abort", resolve));
  let result: unknown;
  for (const [verb, ...args] of actions) {
    const [first = "", second] = args;
    switch (verb) {
      case "succeed":
        break;
      case "result":
        result = JSON.parse(first);
        break;
      case "fail":
        throw new Error(first);
      case "reject":
        throw new Fail(first);
      case "retry-after":
        throw new RetryAfter(durationMs(first), second);
      case "snooze":
        throw new Error(first, { cause: new Snooze(60_000) });
      case "pause-queue":
        throw new Error(first, { cause: new PauseQueue(3_600_000) });
      case "pause-group":
        throw new Error(first, { cause: new PauseGroup(3_600_000) });
      case "checkpoint":
        await job.saveCheckpoint(JSON.parse(first));
        break;
      case "read-checkpoint":
        record(`read:${JSON.stringify(job.checkpoint) ?? ""}`);
        break;
      case "follow-up":
        job.followUp(job.queue, messageOf(args));
        break;
      case "await-interrupt":
        await interrupt;
        break;
      case "hang":
        record(waiting);
        await interrupt;
        throw job.signal.reason;
      case "crash":
        process.kill(process.pid, "SIGKILL");
        break;
      default:
        assert.fail(`unknown action ${verb}`);
    }
  }
  return result;
}
