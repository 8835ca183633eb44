// Loads the handler, and calls it as Lambda's Node.js runtime does. server.mjs starts this in a worker thread.
import { randomUUID } from "node:crypto";
import { existsSync } from "node:fs";
import { pathToFileURL } from "node:url";
import { parentPort, workerData } from "node:worker_threads";

const env = process.env;
env.AWS_LAMBDA_FUNCTION_NAME ??= "function";
env.AWS_LAMBDA_FUNCTION_VERSION ??= "$LATEST";
env.AWS_LAMBDA_FUNCTION_MEMORY_SIZE ??= "128";

const [, path, name] = /^(.*)\.([^.]*)$/.exec(workerData) ?? [];
const file = [".js", ".mjs", ".cjs"].map((extension) => path + extension).find(existsSync);
const exports = file && await import(pathToFileURL(file));
const handler = exports?.[name] ?? exports?.default?.[name];
if (typeof handler !== "function")
  throw new Error(`${workerData} is not an exported function. For "handler" in index.mjs, specify index.handler.`);

// A call can end when its event loop is empty, so the port does not keep the loop alive meanwhile.
let onEmptyLoop;
process.on("beforeExit", () => onEmptyLoop?.());

function invoke({ event, deadline }) {
  let isDone = false, hasCalledBack = false;
  const respond = (status, result) => {
    if (isDone) return;
    const body = JSON.stringify(result) ?? "null";
    isDone = true;
    parentPort.ref();
    parentPort.postMessage({ status, body });
  };
  const fail = (error) => {
    console.error(error);
    respond(500, { errorType: "Error" });
  };
  const done = (error, result) => error == null ? respond(200, result) : fail(error);
  const callback = (error, result) => {
    if (isDone || hasCalledBack) return;
    hasCalledBack = true;
    if (error == null && context.callbackWaitsForEmptyEventLoop) onEmptyLoop = () => done(null, result);
    else done(error, result);
  };
  const context = {
    awsRequestId: randomUUID(),
    functionName: env.AWS_LAMBDA_FUNCTION_NAME,
    functionVersion: env.AWS_LAMBDA_FUNCTION_VERSION,
    memoryLimitInMB: env.AWS_LAMBDA_FUNCTION_MEMORY_SIZE,
    invokedFunctionArn:
      `arn:aws:lambda:${env.AWS_REGION ?? "us-east-1"}:000000000000:function:${env.AWS_LAMBDA_FUNCTION_NAME}`,
    logGroupName: `/aws/lambda/${env.AWS_LAMBDA_FUNCTION_NAME}`,
    logStreamName: env.AWS_LAMBDA_FUNCTION_VERSION,
    callbackWaitsForEmptyEventLoop: true,
    getRemainingTimeInMillis: () => deadline - Date.now(),
    succeed: (result) => hasCalledBack || done(null, result),
    fail,
    done,
  };

  parentPort.unref();
  try {
    const returned = handler(event, context, callback);
    const isAsync = typeof returned?.then === "function";
    if (isAsync) returned.then(context.succeed).then(null, fail);
    if (hasCalledBack) return;

    // Lambda ignores the result of a synchronous handler, but the records that it reports as failed must not be lost.
    onEmptyLoop = isAsync
      ? () => fail(new Error("The handler's promise was never settled."))
      : () => done(null, returned?.batchItemFailures ? returned : null);
  } catch (error) {
    fail(error);
  }
}

parentPort.on("message", invoke);
parentPort.postMessage("ready");
