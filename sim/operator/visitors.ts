/**
 * The users and the monitoring of an operator's cluster. One visitor stays with each machine, member or not, and puts, reads, watches and
 * probes there. Each answer is held to the manual.
 */

import { flawOf, PROBES } from "../../src/api/etcd/probes.ts";
import { KV, type ResponseHeader, Watch } from "../../src/api/gen/etcd/rpc_pb.ts";
import { nextChance, nextInt, type Prng, splitPrng } from "../../src/base/prng.ts";
import { utf8Decode, utf8Encode } from "../../src/base/utf8.ts";
import { NOTE_BYTES } from "../../src/core/kv/versions/left-values.ts";
import type { Server } from "../../src/core/server/server.ts";
import type { Operation } from "../../src/linearizability/operation.ts";
import { ApiClient, type Result } from "../api/client.ts";
import { OneHistory } from "../checkers/store/one-history.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { MICROS_A_MILLI } from "../engine/engine.ts";
import { Violation } from "../observer.ts";
import { pick } from "../scenario/random.ts";
import type { OperatorPlan } from "../scenario/scenario.ts";
import type { Disturbances } from "./disturbances.ts";

type Probe = OperatorPlan["probe"];

export const KEYS = ["apple", "pear", "plum"] as const;
const DEADLINE_MS = 1000;
/** The timeout of the chart's probes. */
const PROBE_MS = 5000;
const PAUSE_MS_MAX = 400;
/** The chance that a visitor never writes, so that a second store may stay untouched. */
const READER_CHANCE = 0.3;
/** The members have called a second store after this long without a fault. */
const CALLED_MS = 15_000;

/** What the operator has done to a machine's data directory. */
export type Directory = {
  /** The cluster's revision when the directory was made. No answer from it may be older. */
  readonly revision: number;
  /** When a server that lists only itself was started on it, beside a cluster that exists. Microseconds. */
  readonly aloneSince?: number;
  /** It was added as a learner, and is not promoted yet. */
  readonly isLearner?: boolean;
};

/** What was known when a request left. */
type Asked = { readonly server: number; readonly at: number; readonly era: number; readonly floor: Parameters<OneHistory["answered"]>[2] };

export class Visitors {
  readonly history = new OneHistory();
  readonly operations: Operation[] = [];
  /** By machine, for the members only. */
  readonly directories = new Map<number, Directory>();
  private readonly cluster: Cluster;
  private readonly disturbances: Disturbances;
  private readonly api: ApiClient;
  /** For each life, the revision that the cluster had when its newest passing probe was asked. */
  private readonly probed = new WeakMap<Server, number>();
  private values = 0;

  constructor(cluster: Cluster, disturbances: Disturbances) {
    this.cluster = cluster;
    this.disturbances = disturbances;
    this.api = new ApiClient(cluster);
  }

  /** They go on until the run ends. */
  start(prng: Prng): void {
    for (const { index } of this.cluster.machines) {
      const own = splitPrng(prng);
      const visits = [
        () => this.get(index, pick(own, KEYS), false),
        () => this.get(index, pick(own, KEYS), true),
        () => this.watch(index),
        () => this.probe(index, pick(own, ["/readyz", "/health"])),
        ...(nextChance(own, READER_CHANCE) ? [] : [1, 2].map(() => () => this.put(index, pick(own, KEYS)))),
      ];
      this.api.spawn(async () => {
        for (;;) {
          await this.api.sleep(nextInt(own, 1, PAUSE_MS_MAX));
          if (this.cluster.server(index)?.knowledge.has("own-log") === false) {
            this.cluster.tally.add("operator: visit during a replay");
          }
          await pick(own, visits)();
        }
      });
    }
  }

  async put(server: number, key: string): Promise<Result<unknown>> {
    const number = ++this.values;
    // Every second value is long enough for a restore to leave it in the file.
    const input = { op: "put", value: `v${number}`.padEnd(number % 2 === 0 ? 2 * NOTE_BYTES : 0, ".") } as const;
    const asked = this.ask(server, { revision: this.history.revision + 1, why: "the next put had to get at least" });
    this.cluster.monitor.tell((observer) => observer.asked?.(asked.at, server, server, key, input));
    const request = { key: utf8Encode(key), value: utf8Encode(input.value) };
    const result = await this.api.call(server, KV.method.put, request, { deadlineMs: DEADLINE_MS });
    const revision = result.ok ? this.revisionOf(asked, result.response.header) : null;
    if (revision !== null) {
      this.history.wrote(server, { key, value: input.value, revision });
    }
    const failed = !result.ok && result.outcome === "not-applied" ? "fail" : "unknown";
    this.record(asked, { key, input, outcome: revision === null ? failed : "ok", output: revision === null ? null : { revision } });
    return result;
  }

  /** Resolves to the revision of the answer; null without one. */
  async get(server: number, key: string, serializable: boolean): Promise<number | null> {
    const asked = this.ask(server, serializable ? undefined : { revision: this.history.revision, why: "a client had been told" });
    const result = await this.api.call(server, KV.method.range, { key: utf8Encode(key), serializable }, { deadlineMs: DEADLINE_MS });
    const revision = result.ok ? this.revisionOf(asked, result.response.header) : null;
    if (result.ok && revision !== null) {
      const [pair] = result.response.kvs;
      const version = pair === undefined ? null : { key, value: utf8Decode(pair.value) ?? "", revision: Number(pair.modRevision) };
      this.history.read(server, key, revision, version);
      if (!serializable) {
        this.record(asked, { key, input: { op: "get" }, outcome: "ok", output: { value: version?.value ?? null, revision } });
      }
    }
    return revision;
  }

  /** Begins a watch from now on, only to see what "now" is. */
  private async watch(server: number): Promise<void> {
    const asked = this.ask(server);
    const header = await new Promise<ResponseHeader | undefined>((resolve) => {
      const stream = this.api.open(server, Watch.method.watch, {
        cancelAfterMs: DEADLINE_MS,
        onMessage: ({ header, canceled }) => {
          resolve(canceled ? undefined : header);
          stream.cancel();
        },
        onEnd: () => resolve(undefined),
      });
      stream.send({ requestUnion: { case: "createRequest", value: { key: utf8Encode(KEYS[0]) } } });
    });
    this.revisionOf(asked, header);
  }

  /**
   * Resolves to what is wrong, or null if the probe passes. Then the member must have a vote, and show from now on all that was
   * acknowledged before the probe (docs/operate/monitoring.md).
   */
  async probe(index: number, probe: Probe, exclude: readonly string[] = []): Promise<string | null> {
    const { engine, tally } = this.cluster;
    const { server, host } = this.cluster.machine(index);
    if (server === null || host === null) {
      return "connection refused";
    }
    const { revision } = this.history;
    const directory = this.directories.get(index);
    let hasVoted = false;
    const flaw = await new Promise<string | null>((resolve, reject) => {
      const timer = engine.after(PROBE_MS * MICROS_A_MILLI, () => {
        engine.stir();
        resolve("timeout");
      });
      host.enter(() => {
        hasVoted = votes(server);
        engine.stir();
        flawAt(server, probe, exclude)
          .then(resolve, reject)
          .finally(() => timer.cancel());
      });
    });
    if (flaw === null && directory !== undefined && directory === this.directories.get(index)) {
      if (!hasVoted && !votes(server) && !(probe === "/health" && directory.isLearner === true)) {
        throw new Violation("probe", `${probe} passes on n${index + 1}, which has no vote`);
      }
      this.probed.set(server, Math.max(revision, this.probed.get(server) ?? 0));
      tally.add(`operator: ${probe} passes`);
    }
    return flaw;
  }

  /** Without `floor` the answer may be stale, but not older than the directory or than a passing probe. */
  private ask(index: number, floor?: Asked["floor"]): Asked {
    const server = this.cluster.server(index);
    const made = { revision: this.directories.get(index)?.revision ?? 0, why: "its directory was made after" };
    const probed = { revision: (server && this.probed.get(server)) ?? 0, why: "it passed a probe after" };
    const stale = probed.revision > made.revision ? probed : made;
    return { server: index, at: this.cluster.engine.now, era: this.history.era, floor: floor ?? stale };
  }

  /** Checks the header of an answer, and returns its revision. Null if the answer is not of the present cluster, and need not be. */
  private revisionOf({ server, at, era, floor }: Asked, header: ResponseHeader | undefined): number | null {
    const { history } = this;
    if (header === undefined || era !== history.era) {
      return null;
    }
    if (header.clusterId !== 0n) {
      history.clusterId ??= header.clusterId;
      if (header.clusterId !== history.clusterId) {
        this.demandCutOff(server, at);
        return null;
      }
    }
    history.answered(server, Number(header.revision), floor);
    return Number(header.revision);
  }

  /** A server that lists only itself may be a second store, but only while faults keep the members from calling it (PROTOCOL §4.8). */
  private demandCutOff(server: number, askedAt: number): void {
    const { engine, tally } = this.cluster;
    const since = this.directories.get(server)?.aloneSince;
    if (since === undefined || this.disturbances.isCalm(Math.max(since, askedAt - CALLED_MS * MICROS_A_MILLI), engine.now)) {
      throw new Violation("one store", `n${server + 1} answers from a second store, although the other members can reach it`);
    }
    tally.add("operator: second store while cut off");
  }

  private record({ server, at }: Asked, part: Pick<Operation, "key" | "input" | "outcome" | "output">): void {
    const { engine, monitor } = this.cluster;
    const operation = { ...part, client: server, server, start: at, end: part.outcome === "unknown" ? null : engine.now };
    this.operations.push(operation);
    monitor.tell((observer) => observer.answered?.(engine.now, operation));
  }
}

async function flawAt(server: Server, probe: Probe, exclude: readonly string[]): Promise<string | null> {
  if (probe === "/health") {
    return (await flawOf(server, { exclude })) || null;
  }
  const checks = PROBES.flatMap(([path, all]) => (path === probe ? all : []));
  return (await Promise.all(checks.map(({ run }) => run(server)))).find((flaw) => flaw !== null) ?? null;
}

/** Whether the newest members in the server's log name its disk as a voter. */
function votes({ replicaState: { configurations, durable } }: Server): boolean {
  const { roster = [], voters = [] } = configurations.at(-1)?.configuration ?? {};
  return roster.some(({ replica, diskId }) => diskId === durable.diskId && voters.includes(replica));
}
