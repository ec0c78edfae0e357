/**
 * Tests on a network of their own: each is run again in a process below `unshare`, where it may make hosts and cut cables and the
 * machine's own network is never touched. Only as root on a Linux that lets namespaces be made; elsewhere skipped, and the reason said.
 */
import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { UNSHARE, whyNoNamespaces } from "./cut-network.ts";

/** Tells the run below `unshare` which of its file's tests it is for. */
const INSIDE = "TEST_OWN_NETWORK";
/** Whether this is such a run, in which the other tests of its file must not be registered. */
export const IS_IN_OWN_NETWORK = process.env[INSIDE] !== undefined;

/** The time limit, and perhaps another reason to skip the test. */
type Limits = number | { readonly timeout: number; readonly skip: string | false };

/** Registers `body` of the file at `url` as the test `title`; `body` runs in another process. */
export async function networkTest(url: string, title: string, limits: Limits, body: () => Promise<void>): Promise<void> {
  const { [INSIDE]: inside } = process.env;
  if (inside === undefined) {
    const { timeout, skip: lacks } = typeof limits === "number" ? { timeout: limits, skip: false } : limits;
    const obstacle = whyNoNamespaces();
    const skip = obstacle === null ? lacks : `no network namespaces here: ${obstacle}`;
    test(title, { timeout, skip }, () => runInside(url, title));
  } else if (inside === title) {
    process.stdin.on("end", () => process.exit(1)).resume();
    try {
      await body();
    } finally {
      process.stdin.destroy();
    }
  }
}

/** Inside a `networkTest`: brings the loopback interface up. The function that it gives limits what flows to or from a port. */
export function shapedLoopback(): (way: "to" | "from", port: number, rate: string) => void {
  const tc = (kind: string, words: string): void => void execFileSync("tc", [kind, "replace", "dev", "lo", ...words.split(" ")]);
  // With the usual packets of 64 KiB, the queue would drop so many that a sixth of the rate is left.
  execFileSync("ip", ["link", "set", "lo", "up", "mtu", "1500", "gso_max_segs", "1"]);
  tc("qdisc", "root handle 1: htb");
  return (way, port, rate) => {
    tc("class", `parent 1: classid 1:1 htb rate ${rate}`);
    tc("qdisc", "parent 1:1 handle 2: bfifo limit 64k");
    tc("filter", `parent 1: protocol ip u32 match ip ${way === "to" ? "dport" : "sport"} ${port} 0xffff flowid 1:1`);
  };
}

async function runInside(url: string, title: string): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), "synod-test-"));
  const [command, ...args] = UNSHARE;
  const { NODE_TEST_CONTEXT: _, ...env } = process.env;
  // With its parent dead the run ends too, and its servers with it.
  const child = spawn(command, [...args, process.execPath, fileURLToPath(url)], {
    stdio: ["pipe", "inherit", "inherit"],
    env: { ...env, [INSIDE]: title, TMPDIR: folder },
  });
  try {
    const [status] = await once(child, "exit");
    assert.equal(status, 0, "the run below unshare");
  } finally {
    child.kill();
    rmSync(folder, { recursive: true, force: true });
  }
}
