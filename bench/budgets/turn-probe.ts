/**
 * Loaded into a server's process to measure its event loop: the main thread's CPU time between two firings of a 1 ms timer.
 * The first SIGUSR2 starts it, and the second writes the times to the file named in its URL. It must never change what the server does.
 */
import { openSync, readSync, writeFileSync } from "node:fs";

const stat = openSync("/proc/thread-self/schedstat", "r");
const line = Buffer.alloc(64);

function threadMillis(): number {
  process.cpuUsage(); // makes the kernel update the running thread's time, which it otherwise does only at its ticks
  return Number.parseInt(line.toString("latin1", 0, readSync(stat, line, 0, line.length, 0)), 10) / 1e6;
}

process.once("SIGUSR2", () => {
  const turns: number[] = [];
  let last = threadMillis();
  setInterval(() => {
    const now = threadMillis();
    turns.push(now - last);
    last = now;
  }, 1).unref();
  process.once("SIGUSR2", () => writeFileSync(new URL(import.meta.url).searchParams.get("to") as string, JSON.stringify(turns)));
});
