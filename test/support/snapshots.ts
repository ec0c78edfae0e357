/** Saves and restores snapshots with the commands that operators use. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { dirname, join } from "node:path";
import { runProgram, SYNOD } from "./processes.ts";
import { type Kind, Servers, type StoreOptions } from "./stores.ts";

/** Enough for the largest store on a slow disk. */
const TOOL_MS_MAX = 1_800_000;

/** The tool that came with the program `etcd`, which is a path or a name on the PATH. Before 3.5, etcdctl did the work of etcdutl. */
export function toolOf(etcd: string, name: "etcdctl" | "etcdutl"): string {
  const beside = join(dirname(etcd), name);
  return spawnSync(beside, ["version"]).error === undefined ? beside : "etcdctl";
}

/** Runs a command that must succeed, and returns all that it printed. */
export async function runTool([program = "", ...args]: readonly string[]): Promise<string> {
  const { status, stdout, stderr } = await runProgram(program, args, { withinMs: TOOL_MS_MAX });
  assert.equal(status, 0, `${program} ${args.join(" ")}\n${stdout}${stderr}`);
  return stdout + stderr;
}

/** One server of `kind` under etcd's flags, not started yet, and the command that restores `file` as its data. */
export async function restoring(
  kind: Kind,
  file: string,
  etcd: string,
  options: StoreOptions = {},
): Promise<{ readonly servers: Servers; readonly command: readonly string[] }> {
  const servers = await Servers.create(kind, { ...options, byEtcdFlags: true, ...(kind === "etcd" && { program: [etcd] }) });
  const { dataDir, paxosAddress } = servers.cluster.server(0);
  const url = `http://${paxosAddress}`;
  const flags = ["--name=member0", `--data-dir=${dataDir}`, `--initial-cluster=member0=${url}`, `--initial-advertise-peer-urls=${url}`];
  return { servers, command: [kind === "etcd" ? toolOf(etcd, "etcdutl") : SYNOD, "snapshot", "restore", file, ...flags] };
}
