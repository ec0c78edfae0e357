/** The programs of this folder that run in a thread or a process. scripts/build.js makes each a bundle of its own, beside the others. */
import { extname, join } from "node:path";
import type { Worker } from "node:worker_threads";
import { heldFile, IS_EXECUTABLE } from "../../package/executable.ts";

export function programFile(name: "bcrypt-worker" | "sha256-worker" | "lookup-process"): string {
  return join(import.meta.dirname, name + extname(import.meta.filename));
}

export function startThread(name: "bcrypt-worker" | "sha256-worker", workerData?: unknown): Worker {
  const { Worker } = process.getBuiltinModule("node:worker_threads"); // on demand: it would delay each start
  const file = programFile(name);
  // The flags of a program that embeds the server are not for this thread.
  return new Worker(heldFile(file)?.toString() ?? file, { eval: IS_EXECUTABLE, workerData, execArgv: [], env: {} });
}
