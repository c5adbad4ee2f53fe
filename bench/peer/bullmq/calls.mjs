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
  unacked: () => queue.getJobCountByTypes("waiting", "active", "delayed", "failed"),
  async listen({ concurrency }) {
    startWorker(concurrency, async (job) => deliver(encode(job.data)));
    await worker.waitUntilReady();
  },
  async start({ payloads, concurrency }) {
    pending = payloads.map(decode);
    startWorker(concurrency, async (job) => void delivered.push(job.data));
    let left = pending.length;
    completed = new Promise((resolve, reject) => {
      worker.on("completed", () => --left || resolve()).on("error", reject);
    });
    await worker.waitUntilReady();
  },
  async run() {
    const produce = async () => {
      while (pending.length > 0) await queue.add(queue.name, pending.pop());
    };
    await Promise.all([completed, ...Array.from({ length: worker.concurrency }, produce)]);
  },
  async stop() {
    await worker.close();
    worker.opts.connection.disconnect();
    return delivered.map(encode);
  },
};
