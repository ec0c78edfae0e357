/**
 * What an operator has at hand: machines, their flags and directories, etcd's API, the probes, and patience. Each method that waits drives
 * the engine, so only one may be under way.
 */
import type { DescMessage, DescMethod, MessageInitShape, MessageShape } from "@bufbuild/protobuf";
import { Maintenance } from "../../src/api/gen/etcd/rpc_pb.ts";
import { nextChance, type Prng } from "../../src/base/prng.ts";
import type { Server } from "../../src/core/server/server.ts";
import { memberToJoin } from "../../src/core/server/start/start.ts";
import { LIMITS } from "../../src/core/server/terms/config.ts";
import type { Address } from "../../src/paxos/terms/ids.ts";
import { ApiClient, type Result } from "../api/client.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { DIRECTORY, type Machine } from "../cluster/machine.ts";
import { MICROS_A_MILLI } from "../engine/engine.ts";
import { Violation } from "../observer.ts";
import type { Files } from "../recovery/workbench.ts";
import { pick } from "../scenario/random.ts";
import type { OperatorPlan, Scenario } from "../scenario/scenario.ts";
import { Disturbances } from "./disturbances.ts";
import { Visitors } from "./visitors.ts";

/** `--initial-cluster` of a new cluster, or `join`. */
export type Flags = {
  readonly replicas: readonly Address[];
  readonly join: readonly Address[];
  readonly onlyJoins?: boolean;
  readonly clusterToken?: string;
};

type Setup = Pick<Scenario, "servers" | "settings" | "faults" | "users">;

/** Marks a machine that the operator has stopped, so that the end of a fault does not start it. */
const SWITCHED_OFF = "switched off";
const POLL_MS = 100;
const CALL_MS = 5000;
const STOP_MS = 3000;
/** A step must be done this long after the last fault. Under `shrinking` a vote may take five minutes more. */
const STEP_MS = { majority: 60_000, shrinking: 360_000 } as const;

export class Site {
  readonly cluster: Cluster;
  readonly scenario: Setup;
  readonly plan: OperatorPlan;
  readonly prng: Prng;
  readonly api: ApiClient;
  readonly disturbances: Disturbances;
  readonly visitors: Visitors;
  /** The flags of the members, by machine. */
  readonly flags = new Map<number, Flags>();
  /** The machines whose members were removed, so that their servers may end. */
  readonly removed = new Set<number>();
  /** The alarms that `/health` is told to ignore. */
  excluded: readonly string[] = [];

  constructor(cluster: Cluster, scenario: Setup, plan: OperatorPlan, prng: Prng) {
    this.cluster = cluster;
    this.scenario = scenario;
    this.plan = plan;
    this.prng = prng;
    this.api = new ApiClient(cluster);
    this.disturbances = new Disturbances(scenario.faults);
    this.visitors = new Visitors(cluster, this.disturbances);
    for (const machine of cluster.machines) {
      machine.unusable = SWITCHED_OFF;
      machine.onQuarantined = (server) => this.rejoin(machine, server);
    }
  }

  get members(): readonly number[] {
    return [...this.flags.keys()];
  }

  /** The machines without a member. */
  get spares(): readonly number[] {
    return this.cluster.machines.map(({ index }) => index).filter((index) => !this.flags.has(index));
  }

  get now(): number {
    return this.cluster.engine.now;
  }

  addressOf(index: number): Address {
    return this.cluster.census.addressOf(index);
  }

  /** Tells the trace, and counts `coverage`. */
  say(text: string, coverage?: string): void {
    const { monitor, tally } = this.cluster;
    monitor.tell((observer) => observer.operated?.(this.now, text));
    if (coverage !== undefined) {
      tally.add(`operator: ${coverage}`);
    }
  }

  /** Starts the server with its flags. */
  start(index: number): void {
    const machine = this.cluster.machine(index);
    machine.overrides = { clusterToken: "prod", ...this.flags.get(index), foundingWaitMs: LIMITS.foundingWaitMs.default };
    machine.unusable = null;
    this.removed.delete(index);
    machine.start();
  }

  /** By SIGKILL, or by SIGTERM first. */
  async stop(index: number): Promise<void> {
    const machine = this.cluster.machine(index);
    machine.unusable = SWITCHED_OFF;
    if (nextChance(this.prng, 0.5)) {
      machine.stop();
      await this.cluster.run(this.now + STOP_MS * MICROS_A_MILLI, () => machine.host === null);
    }
    machine.kill();
  }

  /** Empties the directory of a stopped server, and puts `files` there. */
  setDirectory(index: number, files: Files = new Map(), revision = this.visitors.history.revision): void {
    const { disk } = this.cluster.machine(index);
    disk.wipe();
    disk.place(DIRECTORY, files);
    this.visitors.directories.set(index, { revision });
  }

  filesOf(index: number): Files {
    return this.cluster.machine(index).disk.copy().get(DIRECTORY) ?? new Map();
  }

  /** Starts a stopped member of a running cluster on an empty directory, with its old flags, unless `join` names no member any more. */
  reset(index: number): void {
    const { history, directories } = this.visitors;
    const flags = this.flags.get(index);
    const members = this.members.filter((one) => one !== index).map((one) => this.addressOf(one));
    if (flags !== undefined && flags.join.length > 0 && !flags.join.some((address) => members.includes(address))) {
      this.flags.set(index, { ...flags, join: members });
    }
    this.setDirectory(index);
    if (this.listsOnlyItself(index)) {
      directories.set(index, { revision: history.revision, aloneSince: this.now });
    }
    this.start(index);
  }

  listsOnlyItself(index: number): boolean {
    const flags = this.flags.get(index);
    return flags?.replicas.length === 1 && flags.join.length === 0;
  }

  /** What `synod server` does with a second store that no client has changed. Only the next life joins; later ones have their flags. */
  private rejoin(machine: Machine, server: Server): void {
    const { host, index } = machine;
    const via = memberToJoin(server);
    if (via !== null) {
      host?.after(0, () => {
        if (machine.unusable === null) {
          this.say(`n${index + 1} sets its second store aside, and joins ${via}`, "second store rejoins by itself");
          machine.empty();
          machine.overrides = { ...machine.overrides, join: [via] };
          machine.start();
        }
      });
    }
  }

  /** One call at any member but `except`. */
  call<In extends DescMessage, Out extends DescMessage>(
    method: DescMethod & { readonly input: In; readonly output: Out },
    request: MessageInitShape<In>,
    except?: number,
  ): Promise<Result<MessageShape<Out>>> {
    const others = this.members.filter((index) => index !== except);
    return this.finish(this.api.call(pick(this.prng, others), method, request, { deadlineMs: CALL_MS }));
  }

  /** Polls the member's probe, and believes it. Only a server that lists just itself must also show the cluster's id. */
  awaitReady(index: number): Promise<void> {
    const isAlone = this.visitors.directories.get(index)?.aloneSince !== undefined;
    return this.until(
      `n${index + 1} passes ${this.plan.probe}`,
      async () => (isAlone ? await this.secondStoreAt(index) : null) ?? this.probe(index),
    );
  }

  /** Repeats a linearizable read until it is answered. */
  read(index: number, key: string): Promise<void> {
    return this.until(`n${index + 1} answers a read`, async () =>
      (await this.finish(this.visitors.get(index, key, false))) ? null : "none",
    );
  }

  private probe(index: number): Promise<string | null> {
    return this.finish(this.visitors.probe(index, this.plan.probe, this.excluded));
  }

  /** Resets a server in quarantine. Null if the server answers for the cluster. */
  private async secondStoreAt(index: number): Promise<string | null> {
    if (this.cluster.server(index)?.status().blocked?.includes("bootstrapped a cluster of its own") === true) {
      this.say(`\`synod status\` calls n${index + 1} a second store, so it is reset`, "second store reset");
      await this.stop(index);
      this.reset(index);
    }
    const status = await this.finish(this.api.call(index, Maintenance.method.status, {}, { deadlineMs: CALL_MS }));
    if (!status.ok || status.response.header?.clusterId !== this.visitors.history.clusterId) {
      return status.ok ? "it has another cluster id" : status.text;
    }
    return null;
  }

  /** Waits until a directory may be lost. With `min_voters` 1 any fault may leave one disk as the quorum, so there must be none for a while. */
  async awaitSafety(): Promise<void> {
    if (this.policy === "shrinking" && this.cluster.census.minVoters === 1) {
      await this.until("all members are ready without a fault", async () => {
        const from = this.now;
        for (const index of this.isCalm(from, STOP_MS) ? this.members : []) {
          const flaw = await this.probe(index);
          if (flaw !== null) {
            return `n${index + 1}: ${flaw}`;
          }
        }
        return this.isCalm(from, 2 * STOP_MS) ? null : "faults";
      });
    }
  }

  /** Whether no fault lies between `from` and `aheadMs` after now. */
  isCalm(from: number, aheadMs: number): boolean {
    return this.disturbances.isCalm(from, this.now + aheadMs * MICROS_A_MILLI);
  }

  private get policy(): keyof typeof STEP_MS {
    return this.cluster.machine(0).policy;
  }

  /** Repeats `attempt` until it names no obstacle. */
  async until(goal: string, attempt: () => Promise<string | null>): Promise<void> {
    const limitMs = STEP_MS[this.policy];
    const end = Math.max(this.now, this.disturbances.end) + limitMs * MICROS_A_MILLI;
    for (let obstacle = await attempt(); obstacle !== null; obstacle = await attempt()) {
      if (this.now > end) {
        throw new Violation("runbook", `the operator waits ${limitMs} ms without a fault until ${goal}, in vain: ${obstacle}`);
      }
      await this.sleep(POLL_MS);
    }
  }

  sleep(millis: number): Promise<void> {
    return this.finish(this.api.sleep(millis));
  }

  /** Runs the cluster until `work` is done, which has a timeout of its own. Rejects if the run has failed meanwhile. */
  async finish<T>(work: Promise<T>): Promise<T> {
    const { engine, monitor } = this.cluster;
    await engine.finish(work, Number.POSITIVE_INFINITY, () => monitor.failure !== null);
    if (monitor.failure !== null) {
      throw new Error("The run has failed."); // the monitor keeps the first failure
    }
    return work;
  }
}
