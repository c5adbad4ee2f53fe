// The calls of the BullMQ peer; see ../node.mjs. Payloads cross the pipe as base64.
import { Queue, Worker } from "bullmq";
import Redis from "ioredis";

const decode = (payload) => JSON.parse(atob(payload));
let connect, queue, worker, pending, delivered, completed;
const calls = {
  async open({ name, port }) {
    connect = () => new Redis(Number(port), "127.0.0.1", { maxRetriesPerRequest: null });
    queue = new Queue(name, { connection: connect(), streams: { events: { maxLen: 0 } } });
    await queue.waitUntilReady();
  },
  async enqueue({ payloads }) {
    await queue.addBulk(payloads.map((p) => ({ name: queue.name, data: decode(p) })));
  },
  unacked: () => queue.getJobCountByTypes(),
  async start({ payloads, concurrency }) {
    pending = payloads.map(decode);
    delivered = [];
    worker = new Worker(queue.name, async (job) => void delivered.push(job.data), {
      connection: connect(),
      concurrency,
      removeOnComplete: { count: 0 },
    });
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
    return delivered.map((data) => btoa(JSON.stringify(data)));
  },
};
