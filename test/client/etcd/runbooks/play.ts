import { mkdirSync, mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { etcdWithAllChecks, isRecent } from "../../../support/etcd.ts";
import { Host } from "../../../support/host.ts";
import { freePorts, SYNOD, SYNODCTL } from "../../../support/processes.ts";

export type StoreName = "Synod" | "etcd";
/** A script with its checks. It must pass on both stores. */
export type Runbook = (host: Host) => Promise<void>;

const SERVERS_MAX = 3;
const etcd = etcdWithAllChecks();

/** The reason to skip what needs the real etcd, or false. */
export const LACKS_ETCD_35 = etcd === undefined && "there is no etcd 3.5.30 or newer: set SYNOD_ETCD (see scripts/fetch-etcd.sh)";
/** Later releases dropped flags and commands of 3.5. Synod keeps them, and a script uses them where the real etcd can be its control. */
export const IS_35 = !isRecent(etcd?.version ?? "");
/** The beginning of a flag that was experimental in 3.5. */
export const ONCE_EXPERIMENTAL = IS_35 ? "--experimental-" : "--";

/**
 * Shell lines run in a folder of their own, and have these variables:
 * - C0 to C2 and P0 to P2: free ports for clients and for peers;
 * - N0 to N2: the flags of a server on them, with the name n0 to n2, but without a data directory and a list;
 * - REAL: the folder of the real etcd's programs, on either store.
 */
function hostOf(store: StoreName, ports: readonly number[]): Host {
  const folder = mkdtempSync(join(tmpdir(), "synod-runbook-"));
  const real = dirname(etcd?.program ?? "");
  const programs = join(folder, "bin");
  mkdirSync(programs);
  for (const name of store === "Synod" ? ["etcd", "etcdctl", "etcdutl"] : []) {
    symlinkSync(SYNOD, join(programs, name));
  }
  const path = [programs, real, dirname(SYNOD), dirname(SYNODCTL), dirname(process.execPath), process.env["PATH"]];
  const env: Record<string, string> = { PATH: path.join(":"), REAL: real };
  for (let i = 0; i < SERVERS_MAX; i++) {
    const [client, peer] = ports.slice(2 * i);
    env[`C${i}`] = String(client);
    env[`P${i}`] = String(peer);
    env[`N${i}`] =
      `--name n${i} --listen-client-urls http://127.0.0.1:${client} --advertise-client-urls http://127.0.0.1:${client} ` +
      `--listen-peer-urls http://127.0.0.1:${peer} --initial-advertise-peer-urls http://127.0.0.1:${peer}`;
  }
  env["ETCDCTL_ENDPOINTS"] = `http://127.0.0.1:${ports[0]}`;
  env["ETCDCTL_COMMAND_TIMEOUT"] = env["ETCDCTL_DIAL_TIMEOUT"] = "30s";
  return new Host({ folder, env });
}

/** Plays a runbook on a new host, and leaves nothing behind. */
export async function play(store: StoreName, runbook: Runbook): Promise<void> {
  const host = hostOf(store, await freePorts(2 * SERVERS_MAX));
  try {
    await runbook(host);
  } finally {
    await host.stop("SIGKILL");
    rmSync(host.folder, { recursive: true, force: true });
  }
}
