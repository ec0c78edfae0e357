/** Starts the programs of this folder that run in a thread. scripts/build.js makes each a bundle of its own. */
import type { Worker } from "node:worker_threads";

export function startThread(name: "bcrypt-worker" | "sha256-worker", workerData?: unknown): Worker {
  const { Worker } = process.getBuiltinModule("node:worker_threads"); // on demand: it would delay each start
  const file = new URL(`./${name}.${import.meta.url.endsWith(".ts") ? "ts" : "js"}`, import.meta.url);
  // The flags of a program that embeds the server are not for this thread.
  return new Worker(file, { workerData, execArgv: [], env: {} });
}
