// Appended to a script that defines `calls`. Reads requests {n, op, ...} and writes
// responses {n, result} or {n, error}, one per line. Requests run concurrently.
import { createInterface } from "node:readline";

// deliver reports at once that a handler has received a payload, given as base64.
function deliver(payload) {
  process.stdout.write(JSON.stringify({ delivery: payload }) + "\n");
}

createInterface({ input: process.stdin }).on("line", async (line) => {
  const { n, op, ...rest } = JSON.parse(line);
  let response;
  try {
    response = { n, result: (await calls[op](rest)) ?? null };
  } catch (error) {
    response = { n, error: String(error) };
  }
  process.stdout.write(JSON.stringify(response) + "\n");
}).on("close", () => process.exit());
process.stdout.write("ready\n");
