/** One Patroni with its PostgreSQL, on the loopback interface. PostgreSQL detaches from Patroni, and must never outlive the run. */
import assert from "node:assert/strict";
import { type ChildProcess, execFileSync, spawnSync } from "node:child_process";
import { chmodSync, chownSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { askHttp } from "../../support/http-ask.ts";
import { ending, runProgram, startLogged } from "../../support/processes.ts";
import { PASSWORD, POSTGRES_BIN } from "./postgres.ts";

const SCOPE = "demo";
/** The key that names the primary. */
export const LEADER_KEY = `/service/${SCOPE}/leader`;
/** With --users, Patroni logs in as this user, who may use only the keys of its scope. */
export const STORE_USER = { username: "patroni", password: "a secret", prefix: `/service/${SCOPE}/` };
/** The lease of the leader key: the shortest that Patroni supports. */
export const TTL_SECONDS = 20;

/** The answer to `GET /patroni`. `dcs_last_seen` is the last contact with the store, in seconds since 1970. */
export type NodeStatus = {
  readonly timeline?: number;
  readonly dcs_last_seen: number;
  readonly sync_standby?: boolean;
  readonly replication?: ReadonlyArray<{ readonly state: string }>;
};

type NodeOptions = {
  readonly name: string;
  readonly folder: string;
  /** Two free ports. */
  readonly ports: readonly number[];
  /** The client addresses of the store. */
  readonly endpoints: readonly string[];
  readonly logsIn: boolean;
};

/** PostgreSQL refuses to run as root, so root runs it as the user postgres. */
function owner(): { readonly uid: number; readonly gid: number } {
  const user = process.getuid?.() === 0 ? ["postgres"] : [];
  const id = (flag: string): number => Number(execFileSync("id", [flag, ...user]));
  return { uid: id("-u"), gid: id("-g") };
}

/** A node keeps its data from one start to the next. */
export class PatroniNode {
  readonly name: string;
  /** PostgreSQL's `host:port`. */
  readonly address: string;
  private readonly apiAddress: string;
  private readonly home: string;
  private readonly owner = owner();
  private child: ChildProcess | undefined;

  constructor({ name, folder, ports, endpoints, logsIn }: NodeOptions) {
    this.name = name;
    this.address = `127.0.0.1:${ports[0]}`;
    this.apiAddress = `127.0.0.1:${ports[1]}`;
    this.home = join(folder, name);
    chmodSync(folder, 0o711);
    mkdirSync(this.home, { mode: 0o700 });
    chownSync(this.home, this.owner.uid, this.owner.gid);
    writeFileSync(join(this.home, "patroni.yml"), JSON.stringify(this.settings(endpoints, logsIn)));
    process.prependListener("exit", () => {
      this.killPatroni();
      spawnSync(join(POSTGRES_BIN, "pg_ctl"), ["stop", "--mode=immediate", "--pgdata=data"], { cwd: this.home, ...this.owner });
    });
  }

  /** Starts Patroni and does not wait for it. It gets its own process group, and none of the user's PATRONI_ variables. */
  start(): void {
    const { PATH, HOME } = process.env;
    const options = { cwd: this.home, env: { PATH, HOME }, detached: true, ...this.owner };
    this.child = startLogged(["patroni", "patroni.yml"], `${this.home}.log`, options);
  }

  /** kill -9 of Patroni and PostgreSQL. */
  async kill(): Promise<void> {
    assert.ok(this.child !== undefined, `${this.name} was started`);
    this.killPatroni();
    process.kill(Number.parseInt(readFileSync(join(this.home, "data", "postmaster.pid"), "utf8"), 10), "SIGKILL");
    await ending(this.child);
  }

  /** Rejects while Patroni does not answer. */
  async status(): Promise<NodeStatus> {
    return JSON.parse((await askHttp(this.apiAddress, "/patroni", "", { method: "GET" })).text) as NodeStatus;
  }

  /** Runs `patronictl` with this node's settings, and returns its output. */
  async patronictl(...args: readonly string[]): Promise<string> {
    const { stdout, stderr } = await runProgram("patronictl", ["-c", join(this.home, "patroni.yml"), ...args]);
    return stdout + stderr;
  }

  /** Kills Patroni together with its tools, such as initdb. */
  private killPatroni(): void {
    if (this.child?.pid !== undefined && this.child.exitCode === null && this.child.signalCode === null) {
      process.kill(-this.child.pid, "SIGKILL");
    }
  }

  private settings(hosts: readonly string[], logsIn: boolean): object {
    const login = (username: string) => ({ username, password: PASSWORD });
    return {
      scope: SCOPE,
      name: this.name,
      etcd3: { hosts, ...(logsIn && { username: STORE_USER.username, password: STORE_USER.password, use_proxies: true }) },
      restapi: { listen: this.apiAddress, connect_address: this.apiAddress, authentication: login("admin") },
      watchdog: { mode: "off" },
      bootstrap: {
        // With a synchronous standby, a failover may lose no acknowledged row.
        dcs: { ttl: TTL_SECONDS, loop_wait: 2, retry_timeout: 9, synchronous_mode: true, postgresql: { use_pg_rewind: true } },
        initdb: ["data-checksums", "no-sync"],
      },
      postgresql: {
        listen: this.address,
        connect_address: this.address,
        bin_dir: POSTGRES_BIN,
        data_dir: join(this.home, "data"),
        pgpass: join(this.home, "pgpass"),
        authentication: { superuser: login("postgres"), replication: login("replicator") },
        pg_hba: ["host all,replication all 127.0.0.1/32 md5"],
        basebackup: { checkpoint: "fast" },
        parameters: { unix_socket_directories: "" },
      },
    };
  }
}
