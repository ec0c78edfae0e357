/** A machine on which an operator's script runs. Its programs `etcd`, `etcdctl` and `etcdutl` are those of one store. */
import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { etcdWithAllChecks, isRecent } from "../../support/etcd.js";
import { ending, freePorts, ROOT, type RunResult, runProgram } from "../../support/processes.js";
import { Hopeless, pause, until, within } from "../../support/wait.js";
import { Service } from "../start/service.js";

export type StoreName = "Synod" | "etcd";
/** A script with its checks. It must pass on both stores. */
export type Runbook = (host: Host) => Promise<void>;

const SERVERS_MAX = 3;
/** A line may hold many commands. */
const LINE_MS_MAX = 300_000;
const RETRY_MS = 200;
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
export class Host {
  readonly store: StoreName;
  readonly folder = mkdtempSync(join(tmpdir(), "synod-runbook-"));
  readonly env: Record<string, string> = {};
  private readonly servers: Service[] = [];

  constructor(store: StoreName, ports: readonly number[]) {
    this.store = store;
    const real = dirname(etcd?.program ?? "");
    const programs = join(this.folder, "bin");
    mkdirSync(programs);
    for (const name of store === "Synod" ? ["etcd", "etcdctl", "etcdutl"] : []) {
      symlinkSync(join(ROOT, "deploy", "etcd"), join(programs, name));
    }
    const path = [programs, real, join(ROOT, "bin"), join(ROOT, "packages/client/bin"), dirname(process.execPath), process.env["PATH"]];
    Object.assign(this.env, { PATH: path.join(":"), REAL: real });
    for (let i = 0; i < SERVERS_MAX; i++) {
      const [client, peer] = ports.slice(2 * i);
      this.env[`C${i}`] = String(client);
      this.env[`P${i}`] = String(peer);
      this.env[`N${i}`] =
        `--name n${i} --listen-client-urls http://127.0.0.1:${client} --advertise-client-urls http://127.0.0.1:${client} ` +
        `--listen-peer-urls http://127.0.0.1:${peer} --initial-advertise-peer-urls http://127.0.0.1:${peer}`;
    }
    this.env["ETCDCTL_ENDPOINTS"] = `http://127.0.0.1:${ports[0]}`;
    this.env["ETCDCTL_COMMAND_TIMEOUT"] = this.env["ETCDCTL_DIAL_TIMEOUT"] = "30s";
  }

  /** Runs a line, whatever its exit status. */
  attempt(line: string): Promise<RunResult> {
    return runProgram("sh", ["-ec", line], { cwd: this.folder, env: this.env, withinMs: LINE_MS_MAX });
  }

  /** Runs a line that must succeed. Returns its stdout. */
  async run(line: string): Promise<string> {
    const { status, stdout, stderr } = await this.attempt(line);
    assert.equal(status, 0, `${line}\n${stdout}${stderr}`);
    return stdout;
  }

  /** Repeats a line until it succeeds with output that matches. Gives up when a server has failed. */
  repeat(line: string, pattern = /^/): Promise<string> {
    return until(line, async () => {
      const failed = this.servers.find(({ child }) => (child.exitCode ?? 0) !== 0);
      if (failed !== undefined) {
        throw new Hopeless(failed.output);
      }
      const { status, stdout, stderr } = await this.attempt(line);
      if (status !== 0 || !pattern.test(stdout)) {
        await pause(RETRY_MS);
        assert.fail(stdout + stderr);
      }
      return stdout;
    });
  }

  /** Starts a server in the background. */
  start(line: string): Service {
    const server = new Service(["sh", "-c", `exec ${line}`], { cwd: this.folder, env: this.env });
    this.servers.push(server);
    return server;
  }

  /** Starts a server, and waits until it listens for clients. */
  async serve(line: string): Promise<Service> {
    const server = this.start(line);
    await until(line, () => {
      if (server.child.exitCode !== null) {
        throw new Hopeless(`${line}\n${server.output}`);
      }
      return /"listening"|serving client/.test(server.output) || null;
    });
    return server;
  }

  /** Starts a server that must refuse to run. Returns what it printed. */
  async refused(line: string): Promise<string> {
    const { status, stdout, stderr } = await this.attempt(`exec ${line}`);
    assert.ok(status !== null && status !== 0, `${line} ran\n${stdout}${stderr}`);
    return stdout + stderr;
  }

  /** Stops all servers. */
  async stop(signal: NodeJS.Signals = "SIGTERM"): Promise<void> {
    for (const { child } of this.servers.splice(0)) {
      child.kill(signal);
      await within("a server to stop", ending(child));
    }
  }
}

/** Plays a runbook on a new host, and leaves nothing behind. */
export async function play(store: StoreName, runbook: Runbook): Promise<void> {
  const host = new Host(store, await freePorts(2 * SERVERS_MAX));
  try {
    await runbook(host);
  } finally {
    await host.stop("SIGKILL");
    rmSync(host.folder, { recursive: true, force: true });
  }
}
