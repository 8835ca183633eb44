// Serves an unchanged Lambda handler to a stream trigger. See docs/guide/stream-triggers.md.
import { once } from "node:events";
import { createServer } from "node:http";
import { json } from "node:stream/consumers";
import { parseArgs } from "node:util";
import { Worker } from "node:worker_threads";

const { values: options, positionals: [handler] } = parseArgs({
  allowPositionals: true,
  options: { port: { type: "string", default: "5080" }, timeout: { type: "string", default: "25" } },
});
const timeout = Math.ceil(options.timeout * 1000);
if (!handler || !(timeout > 0 && timeout <= 900_000)) {
  console.error("Usage: node server.mjs FILE.FUNCTION [--port 5080] [--timeout SECONDS, up to 900]");
  process.exit(2);
}

// Like an execution environment of Lambda, a worker serves one call at a time, and is reused until it fails.
const idle = new Set();

async function start() {
  const worker = new Worker(new URL("worker.mjs", import.meta.url), { workerData: handler });
  worker.on("error", (error) => console.error(error)).on("exit", () => idle.delete(worker));
  await receive(worker, Math.max(timeout, 60_000));
  return worker;
}

// Terminating the worker also ends an endless loop, and whatever else the call has started.
function receive(worker, limit) {
  return new Promise((resolve, reject) => {
    const onMessage = (message) => {
      clearTimeout(timer);
      worker.off("exit", onExit);
      resolve(message);
    };
    const fail = (status, message) => {
      clearTimeout(timer);
      worker.terminate();
      reject(Object.assign(new Error(message), { status }));
    };
    const onExit = (code) => fail(502, `The handler has exited with code ${code}.`);
    const timer = setTimeout(fail, limit, 504, `The handler has timed out after ${limit / 1000} seconds.`);
    worker.once("message", onMessage).once("exit", onExit);
  });
}

async function invoke(event) {
  const worker = idle.values().next().value ?? await start();
  idle.delete(worker);
  worker.postMessage({ event, deadline: Date.now() + timeout });
  const result = await receive(worker, timeout);
  idle.add(worker);
  return result;
}

idle.add(await start());
const server = createServer(async (request, response) => {
  try {
    const { status, body } = await invoke(await json(request));
    response.writeHead(status, { "Content-Type": "application/json" }).end(body);
  } catch (error) {
    console.error(error.message);
    response.writeHead(error.status ?? 400).end();
  }
});
await once(server.listen(Number(options.port), "127.0.0.1"), "listening");
console.log(`Now listening on: http://127.0.0.1:${server.address().port}`);
