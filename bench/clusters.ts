/** Starts a cluster of Synod, from any checkout, or of etcd in a temporary folder. Both have the same interface. */
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readdirSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fromBinary } from "@bufbuild/protobuf";
import { BinaryReader } from "@bufbuild/protobuf/wire";
import { StatusResponseSchema } from "../src/gen/admin_pb.js";
import { connect } from "../src/grpc/client.js";
import type { Job } from "./load/job.js";
import type { ApiName } from "./load/messages.js";
import { freePort, start, stop, until } from "./processes.js";

const HOST = "127.0.0.1";
const READY_MS = 60_000;
const STATUS_MS = 3000;
/** etcd stops taking writes at 2 GiB of history; Synod compacts its own in time. It is the only setting of etcd's that is changed. */
const ETCD_QUOTA_BYTES = 8 * 2 ** 30;

/** The state that a server reports. */
type Status = { readonly revision: number; readonly isCoordinator: boolean };

export type Server = { readonly port: number; readonly pid: number };

/** The state of a cluster. The coordinator is the first of its servers. */
export type View = { readonly revision: number; readonly servers: readonly Server[] };

/** A system that can be measured. */
export type System = {
  readonly name: string;
  readonly version: string;
  readonly api: ApiName;
  readonly start: (servers: number) => Promise<Cluster>;
};

/** How the load generator speaks to a cluster. */
export type Protocol = Pick<Job, "api" | "isEncrypted">;

/** Processes and folders to remove when the runner is stopped before its end. */
const running = new Set<Cluster>();
process.on("exit", () => {
  for (const cluster of running) {
    cluster.discard();
  }
});

type Parts = {
  readonly protocol: Protocol;
  readonly status: (port: number) => Promise<Status>;
  readonly folder: string;
  readonly ports: readonly number[];
  /** Each server's program and its arguments. */
  readonly commands: ReadonlyArray<readonly [string, readonly string[]]>;
};

export class Cluster {
  readonly protocol: Protocol;
  private readonly status: (port: number) => Promise<Status>;
  private readonly folder: string;
  private readonly ports: readonly number[];
  private readonly commands: Parts["commands"];
  private children: ReadonlyArray<ReturnType<typeof start>>;

  constructor({ protocol, status, folder, ports, commands }: Parts) {
    this.protocol = protocol;
    this.status = status;
    this.folder = folder;
    this.ports = ports;
    this.commands = commands;
    this.children = this.startAll();
    running.add(this);
  }

  private startAll(): Cluster["children"] {
    return this.commands.map(([command, args], i) => start(command, args, join(this.folder, `server-${i}.log`)));
  }

  /** Kills all servers, and starts them again on their data. It does not wait until they serve. */
  async restart(): Promise<void> {
    await Promise.all(this.children.map((child) => child.kill("SIGKILL") && once(child, "exit")));
    this.children = this.startAll();
  }

  /** The size of all servers' files. */
  diskBytes(): number {
    const names = readdirSync(this.folder, { recursive: true, encoding: "utf8" });
    return names.reduce((sum, name) => sum + (statSync(join(this.folder, name), { throwIfNoEntry: false })?.size ?? 0), 0);
  }

  /** Waits until one server coordinates. With `missing` servers dead, their revisions do not count. */
  async view(missing = 0): Promise<View> {
    const { api } = this.protocol;
    return await until(`a coordinator of ${api}`, READY_MS, async () => {
      const statuses = await Promise.all(this.ports.map((port) => this.status(port).catch(() => null)));
      const first = statuses.findIndex((status) => status?.isCoordinator);
      const answers = statuses.filter((status) => status !== null);
      if (first < 0 || answers.length < this.ports.length - missing || answers.filter((one) => one.isCoordinator).length > 1) {
        return null;
      }
      const servers = this.ports.map((port, i) => ({ port, pid: this.children[i]?.pid as number }));
      const order = [first, ...this.ports.keys()].filter((at, i) => i === 0 || at !== first);
      return { revision: statuses[first]?.revision ?? 0, servers: order.map((at) => servers[at] as Server) };
    });
  }

  async stop(): Promise<void> {
    await Promise.all(this.children.map(stop));
    this.discard();
  }

  /** Kills the servers that still run, and removes the data. */
  discard(): void {
    for (const child of this.children) {
      child.kill("SIGKILL");
    }
    rmSync(this.folder, { recursive: true, force: true });
    running.delete(this);
  }
}

/** One unary call on a connection of its own. */
export async function ask(port: number, path: string, request: Uint8Array = new Uint8Array(0), timeoutMs = STATUS_MS): Promise<Uint8Array> {
  let lost: (error: Error) => void = () => {};
  const end = new Promise<never>((_, reject) => {
    lost = reject;
  });
  const channel = connect(
    { host: HOST, port },
    { onConnected: () => {}, onRefused: () => lost(new Error("refused")), onClosed: (reason) => lost(new Error(reason)) },
  );
  try {
    const { message, status, statusMessage } = await Promise.race([channel.unary(path, request, { timeoutMs }), end]);
    if (message === undefined) {
      throw new Error(`${path}: status ${status} ${statusMessage}`);
    }
    return message;
  } finally {
    channel.close();
  }
}

async function readSynodStatus(port: number): Promise<Status> {
  const { revision, role } = fromBinary(StatusResponseSchema, await ask(port, "/synod.Admin/Status"));
  return { revision: Number(revision), isCoordinator: role === "coordinator" };
}

/** StatusResponse: 1 header (2 member_id, 3 revision), 4 leader. */
async function readEtcdStatus(port: number): Promise<Status> {
  const fields = readFields(await ask(port, "/etcdserverpb.Maintenance/Status"));
  const header = readFields(fields.get(1) as Uint8Array);
  const leader = fields.get(4);
  return { revision: Number(header.get(3)), isCoordinator: leader !== undefined && leader === header.get(2) };
}

function readFields(message: Uint8Array): Map<number, Uint8Array | string> {
  const reader = new BinaryReader(message);
  const fields = new Map<number, Uint8Array | string>();
  while (reader.pos < reader.len) {
    const [field, type] = reader.tag();
    if (type === 0) {
      fields.set(field, String(reader.uint64()));
    } else if (type === 2) {
      fields.set(field, reader.bytes());
    } else {
      reader.skip(type);
    }
  }
  return fields;
}

async function freePorts(count: number): Promise<number[]> {
  const found = new Set<number>();
  while (found.size < count) {
    found.add(await freePort());
  }
  return [...found];
}

/** Clients may use TLS or not; the certificate is that of the tests. */
function withTls(root: string): string {
  const file = (name: string): string => join(root, "src", "grpc", "testdata", `${name}.pem`);
  return ` cert:'${file("server")}' key:'${file("server-key")}' plain_text:'true'`;
}

/** The Synod of the checkout at `root`, named by its commit and started as a user would. By default clients use its own API without TLS. */
export function synodAt(root: string, { api = "synod", isEncrypted = false }: Partial<Protocol> = {}): System {
  const version = execFileSync("git", ["describe", "--always", "--dirty", "--exclude=*"], { cwd: root, encoding: "utf8" }).trim();
  const startCluster = async (count: number): Promise<Cluster> => {
    const folder = mkdtempSync(join(tmpdir(), "synod-bench-"));
    const ports = await freePorts(2 * count);
    const paxos = ports.splice(count);
    const replicas = paxos.map((port) => `replica:'${HOST}:${port}'`).join(" ");
    const commands = ports.map((port, i) => {
      const argument = `my_addr:'${HOST}:${port}' my_paxos:'${HOST}:${paxos[i]}' data_dir:'${join(folder, String(i))}' ${replicas}${isEncrypted ? withTls(root) : ""}`;
      return [join(root, "bin", "synod"), ["server", argument]] as const;
    });
    return new Cluster({ protocol: { api, isEncrypted }, status: readSynodStatus, folder, ports, commands });
  };
  return { name: version, version, api, start: startCluster };
}

/** etcd as it is installed here, with default settings but for addresses and the quota; null where it is not. */
export function installedEtcd(): System | null {
  try {
    const version = /\d+\.\d+\.\d+/.exec(execFileSync("etcd", ["--version"], { encoding: "utf8" }))?.[0] ?? "";
    return { name: "etcd", version, api: "etcd", start: startEtcd };
  } catch {
    return null; // the caller reports that etcd is missing
  }
}

async function startEtcd(count: number): Promise<Cluster> {
  const folder = mkdtempSync(join(tmpdir(), "etcd-bench-"));
  const ports = await freePorts(2 * count);
  const peers = ports.splice(count).map((port) => `http://${HOST}:${port}`);
  const cluster = peers.map((peer, i) => `n${i}=${peer}`).join(",");
  const commands = ports.map((port, i) => {
    const client = `http://${HOST}:${port}`;
    const peer = peers[i] as string;
    const settings = {
      name: `n${i}`,
      "data-dir": join(folder, String(i)),
      "quota-backend-bytes": ETCD_QUOTA_BYTES,
      "initial-cluster": cluster,
      "listen-client-urls": client,
      "advertise-client-urls": client,
      "listen-peer-urls": peer,
      "initial-advertise-peer-urls": peer,
    };
    return ["etcd", Object.entries(settings).map(([name, value]) => `--${name}=${value}`)] as const;
  });
  return new Cluster({ protocol: { api: "etcd", isEncrypted: false }, status: readEtcdStatus, folder, ports, commands });
}
