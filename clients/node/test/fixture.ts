// A real `holdfast serve` on a file store, and a proxy that injects faults.

import { type ChildProcess, execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import http from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { test, type TestContext } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import { Client, type Handler, type HoldfastError, type Ref, type WorkOptions } from "holdfast-client";

/** Registers a test that has its own server, whose queue is "q". */
export function serverTest(name: string, body: (f: Fixture, t: TestContext) => Promise<void>): void {
  test(name, { timeout: 120_000 }, async (t) => {
    const f = new Fixture(t);
    await f.start();
    await body(f, t);
  });
}

/** Called with the server's answer to each request. Returning "drop" loses it. */
type Fault = (route: string, answer: string) => Promise<"drop" | void> | "drop" | void;

export class Fixture {
  readonly #t: TestContext;
  readonly dir = mkdtempSync(join(tmpdir(), "holdfast-"));
  readonly #env = { ...process.env, HOLDFAST_STORE: join(this.dir, "store") };
  readonly #workers: (() => Promise<void>)[] = [];
  #server?: ChildProcess;
  readonly socketPath = join(this.dir, "jobs.sock");
  token = "";
  client!: Client;

  /** What workers have passed to onError. */
  readonly errors: unknown[] = [];

  /** The body of the proxy's last request for each route. */
  readonly requests = new Map<string, string>();
  readonly #counts = new Map<string, number>();

  /** The address of the latest proxy. */
  url = "";

  /** Makes a proxy answer a request with an error instead of passing it on. */
  refuse: (route: string, body: string) => { status: number; code: string } | undefined = () => undefined;

  constructor(t: TestContext) {
    this.#t = t;
    this.command("init", "--on-dead-owner", "recover");
    t.after(async () => {
      await Promise.allSettled(this.#workers.map((stop) => stop()));
      await this.kill();
      rmSync(this.dir, { recursive: true });
    });
  }

  /** Runs the holdfast command on the store, which works while the server is down. */
  command(...args: string[]): string {
    return execFileSync("holdfast", args, { env: this.#env, encoding: "utf8", stdio: "pipe" });
  }

  async start(): Promise<void> {
    const tokenFile = join(this.dir, "token");
    const args = ["serve", "--json", "--unix", this.socketPath, "--token-file", tokenFile];
    this.#server = spawn("holdfast", args, { env: this.#env, stdio: ["ignore", "pipe", "ignore"] });
    await once(this.#server.stdout!, "data");
    this.token = readFileSync(tokenFile, "utf8");
    this.client ??= new Client({ socketPath: this.socketPath, token: this.token });
  }

  async kill(): Promise<void> {
    if (this.#server?.kill("SIGKILL")) await once(this.#server, "exit");
  }

  /** Starts a worker, and returns a function that stops it and waits for it. */
  work<T, C = unknown>(
    handler: Handler<T, C>,
    { queue = "q", ...options }: WorkOptions & { queue?: string } = {},
    client = this.client,
  ): () => Promise<void> {
    const stopping = new AbortController();
    const onError = (error: unknown) => this.errors.push(error);
    const done = client.work(queue, handler, { drainMs: 0, onError, ...options, signal: stopping.signal });
    const stop = () => {
      stopping.abort();
      return done;
    };
    this.#workers.push(stop);
    return stop;
  }

  /** Returns a client that reaches the server through a TCP proxy with a path prefix. */
  async proxied(fault: Fault): Promise<Client> {
    const proxy = http.createServer(async (request, response) => {
      const path = request.url!.replace("/jobs", "");
      const route = path.slice("/v1/".length);
      const body = await text(request).catch(() => "");
      this.requests.set(route, body);
      this.#counts.set(route, this.count(route) + 1);
      const refusal = this.refuse(route, body);
      if (refusal) return response.writeHead(refusal.status).end(JSON.stringify({ code: refusal.code, error: "no" }));
      const headers = { ...request.headers, host: "localhost" };
      const upstream = http.request({ socketPath: this.socketPath, method: request.method, path, headers, agent: false });
      upstream.on("error", () => response.writeHead(502).end("<h1>Bad Gateway</h1>"));
      upstream.on("response", async (reply) => {
        const answer = await text(reply).catch(() => "");
        if ((await fault(route, answer)) === "drop") response.destroy();
        else response.writeHead(reply.statusCode!).end(answer);
      });
      if (route === "wait-due") { // the client gives up this request whenever its queues change
        const giveUp = () => upstream.destroy();
        if (request.socket.readableEnded) giveUp();
        request.socket.once("end", giveUp);
        upstream.once("close", () => request.socket.off("end", giveUp));
      }
      upstream.end(body);
    });
    Object.assign(proxy, { httpAllowHalfOpen: true }); // as Go's server does
    await once(proxy.listen(0, "127.0.0.1"), "listening");
    this.#t.after(() => proxy.close().closeAllConnections());
    this.url = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}/jobs`;
    return new Client({ url: this.url, token: this.token });
  }

  /** Returns how many requests for the route have reached a proxy. */
  count(route: string): number {
    return this.#counts.get(route) ?? 0;
  }

  /** Returns the codes of what workers have passed to onError. */
  codes(): string[] {
    return this.errors.map((error) => (error as HoldfastError).code);
  }

  async status() {
    return (await this.client.get("status")).queues.q!;
  }

  async entry({ queue, id }: Ref) {
    return (await this.client.get("message", { queue, id })).entry!;
  }

  /** Claims one message, as another worker would, and returns its receipt. */
  async claim(): Promise<string> {
    const { deliveries } = await this.client.post("claim", { queue: "q", lease_ms: 600_000, wait_ms: 25_000 });
    return deliveries[0]!.receipt;
  }

  /** Polls until the condition holds or the test times out. */
  async until(condition: () => unknown): Promise<void> {
    while (!(await condition())) await sleep(20, undefined, { signal: this.#t.signal });
  }
}

/** A promise that the test resolves. */
export function gate<T = void>() {
  let open!: (value: T) => void;
  const opened = new Promise<T>((resolve) => (open = resolve));
  return { open, opened };
}

/** Rejects with the signal's reason when it aborts. */
export async function interruption(signal: AbortSignal): Promise<never> {
  if (!signal.aborted) await once(signal, "abort");
  throw signal.reason;
}
