// The calls of the BullMQ peer; see ../node.mjs. Payloads cross the pipe as base64.
import { Queue, Worker } from "bullmq";
import Redis from "ioredis";

const decode = (payload) => JSON.parse(atob(payload));
const encode = (data) => btoa(JSON.stringify(data));
const settings = {
  default: {},
  tuned: {
    queue: { streams: { events: { maxLen: 0 } } },
    worker: { removeOnComplete: { count: 0 } },
  },
};
let connect, queue, worker, pending, delivered, completed;

// addArguments turns a Message of ../worker.go into the arguments of Queue.add.
function addArguments({ payload, retention, kind, unique }) {
  const options = {};
  if (retention) options.removeOnComplete = { age: retention / 1e9 };
  if (unique) options.deduplication = { id: unique, ttl: retention / 1e6 };
  return [kind || queue.name, decode(payload), options];
}

function startWorker(concurrency, handler) {
  delivered = [];
  const options = { connection: connect(), concurrency, ...settings[queue.name].worker };
  worker = new Worker(queue.name, handler, options);
}

const calls = {
  async open({ name, port }) {
    connect = () => new Redis(Number(port), "127.0.0.1", { maxRetriesPerRequest: null });
    queue = new Queue(name, { connection: connect(), ...settings[name].queue });
    await queue.waitUntilReady();
  },
  async enqueue({ payloads }) {
    if (payloads.length === 1) await queue.add(queue.name, decode(payloads[0]));
    else await queue.addBulk(payloads.map((p) => ({ name: queue.name, data: decode(p) })));
  },
  // Queue.add does not report a duplicate, so this compares counts. No worker may be running.
  async send({ messages }) {
    const before = await calls.unacked();
    await queue.add(...addArguments(messages[0]));
    return (await calls.unacked()) > before;
  },
  retained: async () => (await queue.getCompleted(0, -1)).map((job) => ({ kind: job.name })),
  unacked: () => queue.getJobCountByTypes("waiting", "active", "delayed", "failed"),
  async listen({ concurrency }) {
    startWorker(concurrency, async (job) => deliver(encode(job.data)));
    await worker.waitUntilReady();
  },
  async start({ messages, concurrency }) {
    pending = messages.map(addArguments);
    startWorker(concurrency, async (job) => void delivered.push(job.data));
    let left = pending.length;
    completed = new Promise((resolve, reject) => {
      worker.on("completed", () => --left || resolve()).on("error", reject);
    });
    await worker.waitUntilReady();
  },
  async run() {
    const produce = async () => {
      while (pending.length > 0) await queue.add(...pending.pop());
    };
    await Promise.all([completed, ...Array.from({ length: worker.concurrency }, produce)]);
  },
  async stop() {
    await worker.close();
    worker.opts.connection.disconnect();
    return delivered.map(encode);
  },
};
