import { get } from "./api.js";
import { setServerTime } from "./format.js";
import { useResource } from "./resource.js";
import { readOnly } from "./session.js";

export const states = ["ready", "scheduled", "blocked", "processing", "failed"];

/** The states of messages that are stored only for as long as they are retained. */
export const retainedStates = ["completed", "cancelled", "expired"];

export const hasEnded = (state) => state === "failed" || retainedStates.includes(state);

const rateWindow = 30000;
const samples = [];

async function load(path, params, signal) {
  // Without a timeout, a server that hangs would appear to be live.
  const status = await get(path, params, AbortSignal.any([signal, AbortSignal.timeout(20000)]));
  const time = Date.parse(status.now);
  setServerTime(time);
  if (readOnly.get() !== status.read_only) readOnly.set(status.read_only);
  samples.push({ time, queues: status.queues });
  while (samples[1]?.time < time - rateWindow) samples.shift();

  const minutes = (time - samples[0].time) / 60000;
  const queues = Object.entries(status.queues).map(([name, queue]) => {
    const before = samples[0].queues[name]?.counters;
    const rate = (counter) =>
      before && minutes > 0
        ? Math.max(0, queue.counters[counter] - before[counter]) / minutes
        : null;
    return {
      settings: {},
      ...queue,
      name,
      enqueuedRate: rate("enqueued"),
      completedRate: rate("completed"),
    };
  });
  return { ...status, queues };
}

/** Polls the store's status. Its queues are an array, with names and rates per minute. */
export const useStatus = () => useResource("status", {}, { load });

/** Returns the queue with this name, or all queues if it is empty, as an array. */
export const inScope = (status, name) => status.queues.filter((q) => !name || q.name === name);

export const sum = (items, field) => items.reduce((total, item) => total + (item[field] ?? 0), 0);
