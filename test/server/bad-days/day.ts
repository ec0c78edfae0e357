/** One bad day of one store: its servers, its client, and the steps that all rows share. */
import assert from "node:assert/strict";
import { existsSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { addMember, awaitProbe, removeMember, type Step } from "../../support/runbook.ts";
import type { ServerProcess } from "../../support/server-process.ts";
import { type Kind, Servers, type StoreOptions } from "../../support/stores.ts";
import { pause, until } from "../../support/wait.ts";
import { failedSince, firstAnswerAt, type Outcome, type Service, serviceOf } from "./outcome.ts";
import { Writer } from "./writer.ts";

/** A store that has not answered for this long is blocked. */
const BLOCKED_MS = 30_000;
/** The client writes for this long before the first fault. */
const CALM_MS = 3000;

/** A store of the table. Each gets the same flags of etcd after its `program`, and is called by the same `etcdctl`. */
export type Contender = { readonly name: string; readonly kind: Kind; readonly program: readonly string[]; readonly etcdctl: string };

type Founding = Pick<StoreOptions, "size" | "dataDirOf" | "network" | "program"> & {
  /** Turns the addresses at which the servers listen for peers into those at which they are dialled. */
  readonly advertise?: (addresses: readonly string[], servers: readonly ServerProcess[]) => Promise<readonly string[]>;
  /** The first server founds the cluster alone, and the others are added one by one, as kubeadm does it. */
  readonly grows?: boolean;
};

export class Day {
  /** For the files of faults. */
  readonly folder: string;
  readonly contender: Contender;
  private founded: { readonly servers: Servers; readonly writer: Writer } | undefined;
  private service: Service | undefined;

  constructor(contender: Contender, folder: string) {
    this.contender = contender;
    this.folder = folder;
  }

  get servers(): Servers {
    return (this.founded ?? assert.fail("a day begins with `found`")).servers;
  }

  get writer(): Writer {
    return (this.founded ?? assert.fail("a day begins with `found`")).writer;
  }

  /** Starts three servers and the client. Returns the indices of the leader and of two followers. */
  async found({ advertise = async (addresses) => addresses, grows = false, ...options }: Founding = {}) {
    const { kind, program } = this.contender;
    const flags = { program, byEtcdFlags: true, etcdFlags: ["--peer-auto-tls"], advertised: (index: number) => addresses[index] ?? "" };
    const servers = await Servers.create(kind, { size: 3, ...flags, ...options });
    const { cluster } = servers;
    const addresses = await advertise(
      cluster.servers.map(({ paxosAddress }) => paxosAddress),
      cluster.servers,
    );
    await (grows ? grow(servers) : cluster.start());
    await servers.leader();
    this.founded = { servers, writer: new Writer(servers.endpoints) };
    assert.ok(await this.awaitAnswer(), "the new cluster serves");
    await pause(CALM_MS);
    const leader = await servers.leader();
    const [first = leader, second = leader] = cluster.others(leader).map(({ index }) => index);
    return { leader, first, second };
  }

  /** kill -9, of all at the same moment. */
  async kill(...indices: readonly number[]): Promise<void> {
    await Promise.all(indices.map((index) => this.servers.kill(index)));
  }

  /** Kills a server and deletes its data. */
  async wipe(index: number): Promise<void> {
    await this.kill(index);
    rmSync(this.servers.cluster.server(index).dataDir, { recursive: true });
  }

  start(...indices: readonly number[]): void {
    for (const index of indices) {
      this.servers.restart(index);
    }
  }

  /** Replaces a server that has lost its disk, by etcd's runbook. Resolves as soon as a probe passes; false if the store is blocked. */
  async replace(index: number): Promise<boolean> {
    const { servers } = this;
    const size = servers.endpoints.length;
    await this.wipe(index);
    const step = { ...stepOf(servers, index, (index + 1) % size), withinMs: BLOCKED_MS };
    try {
      await removeMember(step);
      await addMember(step);
      servers.startWith(index, { members: size, state: "existing" });
      await awaitProbe(servers.endpoint(index), ["/readyz", "/health"], BLOCKED_MS);
    } catch (error) {
      console.error(String(error));
      return false;
    }
    return true;
  }

  /** Waits until a call that is sent from now on succeeds; false if the store is blocked. */
  awaitAnswer(): Promise<boolean> {
    const from = performance.now();
    const isAnswered = (): true | null => Number.isFinite(firstAnswerAt(this.writer.calls, from)) || null;
    return until("an answer", isAnswered, BLOCKED_MS).catch(() => false);
  }

  /** The last step, which is measured: the time of `meanwhile`, the wait for the store's first answer, and `afterMs` more. */
  async watch(afterMs: number, meanwhile?: () => Promise<void>): Promise<void> {
    const from = performance.now();
    await meanwhile?.();
    await this.measure(from, performance.now(), afterMs);
  }

  /** As `watch`, for steps during which the store should serve: their calls count too. If `steps` resolves with false, it is blocked. */
  async watchThrough(afterMs: number, steps: () => Promise<boolean>): Promise<void> {
    const from = performance.now();
    await this.measure(from, from, afterMs, await steps());
  }

  /** Adds a figure that only this row has, or replaces one. */
  note(figures: Partial<Service>): void {
    this.service = { ...(this.service ?? assert.fail("`note` follows `watch`")), ...figures };
  }

  private async measure(from: number, servesFrom: number, afterMs: number, mayServe = true): Promise<void> {
    const isBlocked = !(mayServe && (await this.awaitAnswer()));
    await pause(isBlocked ? 0 : afterMs);
    const end = performance.now();
    await this.writer.stop();
    this.service = { ...serviceOf(this.writer.calls, from, end, servesFrom), failed: failedSince(this.writer.calls, from), isBlocked };
  }

  /** Counts the acknowledged writes that a read does not find. If the store is blocked, those that no data directory holds. */
  async outcome(): Promise<Outcome> {
    const service = this.service ?? assert.fail("a day ends with `watch`");
    const { acknowledged } = this.writer;
    const read = service.isBlocked ? null : await until("a read of all keys", () => this.writer.readKeys());
    const files = read === null ? await this.readFiles() : [];
    const isKept = (key: string): boolean => read?.has(key) ?? files.some((bytes) => bytes.includes(key));
    return { ...service, lost: acknowledged.filter((key) => !isKept(key)).length };
  }

  private async readFiles(): Promise<readonly Buffer[]> {
    const { servers } = this.servers.cluster;
    await this.kill(...servers.keys());
    return servers
      .filter(({ dataDir }) => existsSync(dataDir))
      .flatMap(({ dataDir }) => readdirSync(dataDir, { recursive: true, withFileTypes: true }))
      .flatMap((entry) => (entry.isFile() ? readFileSync(join(entry.parentPath, entry.name)) : []));
  }
}

function stepOf(servers: Servers, index: number, through: number): Step {
  return { through: servers.endpoint(through), peerUrl: `https://${servers.cluster.server(index).paxosAddress}` };
}

async function grow(servers: Servers): Promise<void> {
  for (const index of servers.endpoints.keys()) {
    await (index > 0 && addMember(stepOf(servers, index, 0)));
    servers.startWith(index, { members: index + 1, state: index === 0 ? "new" : "existing" });
    await awaitProbe(servers.endpoint(index), ["/readyz"]);
  }
}
