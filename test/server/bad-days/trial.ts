/**
 * One row on one store, in a process of its own: its timers then serve that store alone, and its namespaces end with it.
 * As a program it takes the row's name and the contender as JSON, and prints the outcome as JSON.
 */
import assert from "node:assert/strict";
import { execFileSync, spawn, spawnSync } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { UNSHARE, whyNoNamespaces } from "../../support/cut-network.ts";
import { SYNOD } from "../../support/processes.ts";
import { type Contender, Day } from "./day.ts";
import { BAD_DAYS, type BadDay } from "./days.ts";
import { whyNoStrace } from "./faults.ts";
import type { Outcome } from "./outcome.ts";

const PROGRAM = import.meta.filename;

/** Synod as an operator starts it in place of etcd. Other tests turn the wait of a lone founder off; here the default counts. */
export function synodUnder(
  quorum: "majority" | "shrinking",
  program: readonly string[] = [SYNOD, "server"],
  etcdctl = "etcdctl",
): Contender {
  return { name: quorum, kind: "Synod", program: ["env", "-u", "SYNOD_FOUNDING_WAIT_MS", ...program, "--quorum", quorum], etcdctl };
}

/** Why this machine cannot play the row, or null. */
export function obstacleTo({ needs }: BadDay, etcdctl: string): string | null {
  if (needs === "etcdctl") {
    return spawnSync(etcdctl, ["version"]).status === 0 ? null : "it needs etcdctl";
  }
  const why = needs === "namespaces" ? whyNoNamespaces() : needs === "strace" ? whyNoStrace() : null;
  return why === null ? null : `it needs ${needs}, on Linux and as root: ${why}`;
}

/** Plays the row. The servers' logs and data stay in `folder`. Rejects if the steps could not be taken. */
export async function runTrial({ name, needs }: BadDay, contender: Contender, folder: string): Promise<Outcome> {
  mkdirSync(folder, { recursive: true });
  const [command = "", ...args] = [...(needs === "namespaces" ? UNSHARE : []), process.execPath, PROGRAM, name, JSON.stringify(contender)];
  const child = spawn(command, args, { env: { ...process.env, TMPDIR: folder } });
  const [stdout, stderr] = await Promise.all([text(child.stdout), text(child.stderr)]);
  if (stdout === "") {
    throw new Error(`${name} on ${contender.name} could not be played:\n${stderr}`);
  }
  writeFileSync(join(folder, "trial.log"), stderr);
  return JSON.parse(stdout);
}

if (process.argv[1] === PROGRAM) {
  const [name, contender = ""] = process.argv.slice(2);
  const row = BAD_DAYS.find((one) => one.name === name) ?? assert.fail(`no row ${name}`);
  process.stdin.on("end", () => process.exit(1)).resume(); // it ends with its parent, and its servers end with it
  if (row.needs === "namespaces") {
    execFileSync("ip", ["link", "set", "lo", "up"]);
  }
  const day = new Day(JSON.parse(contender), tmpdir());
  await row.steps(day);
  const outcome = await day.outcome();
  console.error("Failed calls of the whole day:", day.writer.client.failures);
  await day.kill(...day.servers.endpoints.keys());
  process.stdout.write(JSON.stringify(outcome), () => process.exit(0));
}
