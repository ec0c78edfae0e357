/**
 * Looks host names up as the system does, with its hosts file and search domains, but so that names without an answer delay no other.
 * Node runs only two lookups at a time, in the threads that also serve the disk, and cannot cancel one. A lookup that would wait behind
 * them, or whose name was slow last time, therefore runs in a process of its own.
 */
import { spawn } from "node:child_process";
import { ADDRCONFIG, type LookupAddress } from "node:dns";
import { lookup } from "node:dns/promises";
import { once } from "node:events";
import { setTimeout as delay } from "node:timers/promises";
import { argvOf, OWN_PROGRAM } from "../../package/executable.ts";
import { programFile } from "./own-programs.ts";

/** Rejects if the name has no address, or the resolver gives up. */
export type LookUp = (host: string) => Promise<readonly LookupAddress[]>;

/** Half of libuv's four threads. */
const THREADS = 2;
/** How long a lookup waits for a thread. Healthy ones end well before, so that a process is rarely needed. Milliseconds. */
const QUEUE_MS = 300;
const QUEUE_STEP_MS = 20;
/** A name that took this long is kept out of the threads until it is fast again. */
const SLOW_MS = 2000;

/** As Node itself looks a name up when it connects. */
const OPTIONS = { all: true, hints: ADDRCONFIG } as const;

const inThread: LookUp = (host) => lookup(host, OPTIONS);

export const inProcess: LookUp = async (host) => {
  const [argv0, ...words] = argvOf([], programFile("lookup-process"), [host, JSON.stringify(OPTIONS)]);
  const child = spawn(OWN_PROGRAM, words, { argv0, env: { ...process.env, NODE_OPTIONS: "" }, stdio: ["ignore", "pipe", "ignore"] });
  await once(child, "spawn");
  const printed = Buffer.concat(await child.stdout.toArray()).toString();
  const found: string | LookupAddress[] = /^["[]/.test(printed) ? JSON.parse(printed) : "the lookup could not be run";
  if (typeof found === "string") {
    throw new Error(found);
  }
  return found;
};

/** One lookup at a time for each name: callers share it. */
export function sharedLookUp(ways = { inThread, inProcess }, slowMs = SLOW_MS): LookUp {
  const running = new Map<string, ReturnType<LookUp>>();
  const slow = new Set<string>();
  let threads = 0;
  const run: LookUp = async (host) => {
    for (let waitedMs = 0; threads >= THREADS && !slow.has(host) && waitedMs < QUEUE_MS; waitedMs += QUEUE_STEP_MS) {
      await delay(QUEUE_STEP_MS);
    }
    const taken = threads < THREADS && !slow.has(host) ? 1 : 0;
    const begunAt = performance.now();
    threads += taken;
    try {
      return await (taken > 0 ? ways.inThread : ways.inProcess)(host);
    } finally {
      threads -= taken;
      performance.now() - begunAt >= slowMs ? slow.add(host) : slow.delete(host);
    }
  };
  return (host) => {
    const shared = running.get(host) ?? run(host).finally(() => running.delete(host));
    running.set(host, shared);
    return shared;
  };
}

/** For all servers of this process, since they share its threads. */
export const lookUp: LookUp = sharedLookUp();
