// Runs the shared scenarios, as internal/enginetest/workertable does for Go and shell.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { text } from "node:stream/consumers";

import { Client, type Handler, type HoldfastError, type WorkOptions } from "holdfast-client";

import { type Fixture, serverTest } from "./fixture.js";
import { type Action, durationMs, fields, type Line, loadScenarios, messageOf, optionsOf, perform, waiting } from "./table.js";

const dayMs = 86_400_000;

/** A worker process, for a job that crashes it. It prints the job's effects. */
const program = `
  import { writeSync } from "node:fs";
  import { Client } from "holdfast-client";
  import { perform } from "./table.js";

  const { client, queue, options, actions } = JSON.parse(process.argv[1]);
  await new Client(client).work(queue, (job) => perform(job, actions, (effect) => writeSync(1, effect + " ")), options);
`;

/**
 * The state of one scenario. The worker runs undisturbed in the background. The queue's
 * rate limit keeps it in step with the scenario: each attempt raises the limit by one claim.
 */
class Runner {
  readonly #f: Fixture;
  readonly #client: Client;
  readonly #queue: string;
  readonly #log: string[];
  readonly #attempts = new Map<string, number>();
  #claims = 0;
  #options: WorkOptions = {};
  #stopWorker?: () => Promise<void>;
  #job: Action[] = [];
  #effects: string[] = [];
  #signal?: AbortSignal;

  handler: Handler = (job) => {
    this.#signal = job.signal;
    return perform(job, this.#job, (effect) => this.#effects.push(effect));
  };

  /** The log receives the lines that all workers write. */
  constructor(f: Fixture, queue: string, log: string[]) {
    this.#f = f;
    this.#client = new Client({ socketPath: f.socketPath, token: f.token });
    this.#queue = queue;
    this.#log = log;
  }

  async run(lines: Line[]): Promise<void> {
    await this.#client.post("configure", { queue: this.#queue, retention_ms: dayMs });
    try {
      for (const line of lines) {
        await this.#do(line).catch((error) => assert.fail(`worker-scenarios.txt:${line.number}: ${error.message}`));
      }
    } finally {
      await this.#stop();
    }
  }

  async #do({ verb, words, job, want }: Line): Promise<unknown> {
    const queue = this.#queue;
    const [id = "", ...rest] = words;
    switch (verb) {
      case "options":
        this.#options = optionsOf(words);
        return;
      case "cap":
        return this.#client.post("configure", { queue, max_pending: Number(words[0]) });
      case "enqueue":
        return assert.equal(await this.#enqueue(words), want[0] ?? "added");
      case "attempt":
        for (let left = Number(fields(rest).times ?? 1); left > 0; left--) {
          await this.#attempt(id, job, fields(rest).interrupt);
          await this.#checkMessage(id, [`attempts=${this.#attempts.get(id)}`, ...want]);
        }
        return;
      case "reprocess":
        return this.#client.post("reprocess", { queue, id });
      case "resume":
        return this.#client.post("resume", { queue, group: words[0] });
      case "message":
        return this.#checkMessage(id, rest);
      case "queue": {
        const { pending, failed, counters } = await this.#status();
        return this.#check({ pending, failed, completed: counters.completed }, words);
      }
    }
    assert.fail(`unknown verb ${verb}`);
  }

  async #enqueue(words: string[]): Promise<string> {
    try {
      const { kept } = await this.#client.enqueue(this.#queue, messageOf(words));
      return kept ? "kept" : "added";
    } catch (error) {
      if (!["duplicate", "queue_full"].includes((error as HoldfastError).code)) throw error;
      return "refused";
    }
  }

  /** Lets the worker claim one message, which should be id, and waits until that attempt has ended. */
  async #attempt(id: string, job: Action[], interrupt?: string): Promise<void> {
    const ref = { queue: this.#queue, id };
    const crashes = job.at(-1)!.includes("crash");
    if (crashes) await this.#stop();
    this.#job = job;
    this.#effects = [];
    this.#signal = undefined;
    this.#claims++;
    this.#attempts.set(id, (this.#attempts.get(id) ?? 0) + 1);
    if ((await this.#entry(id)).state === "scheduled") await this.#client.post("run-now", ref);
    await this.#client.post("configure", { queue: this.#queue, rate: this.#claims, per_ms: dayMs });
    if (crashes) await this.#crash(id);
    this.#start();
    if (interrupt) {
      assert.ok(["stop", "cancel"].includes(interrupt), `unknown interruption ${interrupt}`);
      await this.#f.until(() => this.#effects.includes(waiting));
      await (interrupt === "stop" ? this.#stop() : this.#client.post("cancel", ref));
    }
    await this.#f.until(async () => {
      const { counters, processing } = await this.#status();
      return counters.claimed >= this.#claims && processing === 0;
    });
    this.#checkSignal(interrupt);
  }

  /** Checks that an interrupted handler was told why. */
  #checkSignal(interrupt?: string): void {
    if (!this.#signal?.aborted) return;
    const codes: Record<string, string> = { stop: "stopping", cancel: "cancelled" };
    assert.equal(this.#signal.reason.code, interrupt ? codes[interrupt] : "timeout");
  }

  /** Runs the job in a process of its own. It then shortens the lease, which the next worker has to reap. */
  async #crash(id: string): Promise<void> {
    const client = { socketPath: this.#f.socketPath, token: this.#f.token };
    const argument = JSON.stringify({ client, queue: this.#queue, options: this.#options, actions: this.#job });
    const child = spawn(process.execPath, ["--input-type=module", "-e", program, argument], { stdio: ["ignore", "pipe", "ignore"] });
    const [output, [, signal]] = await Promise.all([text(child.stdout), once(child, "exit")]);
    assert.equal(signal, "SIGKILL");
    this.#effects = output.split(" ").filter(Boolean);
    await this.#client.post("extend", { receipt: (await this.#entry(id)).receipt!, lease_ms: 1 });
    await this.#f.until(async () => (await this.#status()).overdue > 0);
  }

  #start(): void {
    const defaults = { drainMs: undefined, onError: undefined }; // instead of the fixture's
    this.#stopWorker ??= this.#f.work(this.handler, { ...defaults, ...this.#options, queue: this.#queue }, this.#client);
  }

  async #stop(): Promise<void> {
    await this.#stopWorker?.();
    this.#stopWorker = undefined;
  }

  async #status() {
    return (await this.#client.get("status", { queue: [this.#queue] })).queues[this.#queue]!;
  }

  async #entry(id: string) {
    return (await this.#client.get("message", { queue: this.#queue, id })).entry!;
  }

  async #checkMessage(id: string, want: string[]): Promise<void> {
    const outcome = await this.#client.get("outcome", { queue: this.#queue, id });
    if (outcome.state === "unknown") return this.#check({ state: outcome.state }, want);
    const { state, blocker, attempts, snoozes = 0, error, history = [], not_before } = await this.#entry(id);
    const last = history.at(-1);
    const delay = last && not_before ? Date.parse(not_before) - Date.parse(last.started_at) - last.duration_ms : 0;
    if (last?.ended && last.ended !== "completed") assert.ok(last.error, `the attempt was ${last.ended} without a reason`);
    const facts = {
      state,
      blocker: blocker?.reason,
      attempts,
      snoozes,
      error,
      result: JSON.stringify(outcome.result),
      history: history.map((attempt) => attempt.ended),
      end: last?.ended,
      reason: last?.error,
      delay,
      backoff: delay,
      did: this.#effects.filter((effect) => effect !== waiting),
    };
    this.#check(facts, want);
  }

  /** Compares facts with words of the form NAME=VALUE. A bare value is the end of the last attempt. */
  #check(facts: Record<string, unknown>, want: string[]): void {
    for (const word of want) {
      const [name = "", value = ""] = word.includes("=") ? word.split("=") : ["end", word];
      assert.ok(name in facts, `there is no ${name} in ${JSON.stringify(facts)}`);
      const fact = String(facts[name] ?? "");
      assert.ok(matches(name, fact, value), `${name} is "${fact}", want "${value}"`);
      if (name !== "reason") continue;
      const log = this.#log.filter((line) => line.startsWith(`holdfast: ${this.#queue}/`)).join("\n");
      assert.ok(log.includes(value), `the log lacks the reason ${value}:\n${log}`);
    }
  }
}

function matches(name: string, fact: string, want: string): boolean {
  // The store rounds the end of a delay up to a millisecond.
  if (name === "delay" || name === "backoff") return [0, 1].includes(Number(fact) - durationMs(want));
  if ((name === "reason" || name === "error") && want !== "") return fact.includes(want);
  return fact === want;
}

serverTest("the shared scenarios", async (f, t) => {
  const log: string[] = [];
  t.mock.method(console, "error", (line: string) => log.push(line));
  t.mock.method(Math, "random", () => 1); // each backoff takes its longest delay
  const scenarios = loadScenarios();
  await t.test("pass", { concurrency: 4 }, async (t) => {
    await Promise.all(scenarios.map(({ name, lines }, i) => t.test(name, () => new Runner(f, `q${i}`, log).run(lines))));
  });

  await t.test("catch a worker that acks a failed job", async () => {
    const faulty = new Runner(f, "faulty", log);
    const { handler } = faulty;
    faulty.handler = (job) => Promise.resolve(handler(job)).catch(() => {});
    const failing = scenarios.find(({ lines }) => lines.some(({ want }) => want.includes("retried")))!;
    await assert.rejects(faulty.run(failing.lines), /end is "completed", want "retried"/);
  });
});
