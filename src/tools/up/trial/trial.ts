/**
 * "Break it": users try to make the cluster of `synod up` lose a write. This file causes the faults, runs a writing client while the page
 * is open, and reports the results. It must never let the page take down the last server that could undo a fault.
 */

import { create, type DescMessage, fromBinary, type MessageInitShape, toBinary } from "@bufbuild/protobuf";
import {
  type FaultRequest,
  FaultRequestSchema,
  FaultResponseSchema,
  ProgressRequestSchema,
  ProgressResponseSchema,
  TrialHistoryRequestSchema,
  TrialHistoryResponseSchema,
  type TrialServerSchema,
} from "../../../api/gen/trial_pb.ts";
import type { ApiError } from "../../../api/rpc/terms/synod-errors.ts";
import { messageOf } from "../../../base/errors.ts";
import { joined } from "../../../base/quantities.ts";
import { MICROS_A_MILLI } from "../../../base/time.ts";
import type { Caller } from "../../../client/calls/caller.ts";
import type { AdminClient } from "../../../connect/admin-client.ts";
import { EXIT_STATUS } from "../../../core/server/lifecycle/exit-status.ts";
import { GRPC_STATUS } from "../../../grpc/terms/status.ts";
import { type Access, tokenCommand } from "../access.ts";
import type { Cluster } from "../cluster.ts";
import { describeEnding, type Ending, type ServerProcess } from "../server-process.ts";
import { Costs, type Impact } from "./costs.ts";
import { FAULTS, type FaultKind, isFaultKind, REMEDIES } from "./fault-kinds.ts";
import { Latencies } from "./latencies.ts";
import { Lookout } from "./lookout.ts";
import { TrialHistory } from "./trial-history.ts";
import { Writer } from "./writer.ts";

/** How long the client keeps writing after the page's last request. Milliseconds. */
const WANTED_MS = 3000;
/** An older request for a fault is refused. Milliseconds. */
const FAULT_MS_MAX = 3000;

const now = (): number => performance.timeOrigin + performance.now();

export class Trial {
  readonly lookout: Lookout;
  private readonly cluster: Cluster;
  private readonly tokenCommand: string;
  private readonly costs = new Costs();
  private readonly latencies = new Latencies();
  private readonly history = new TrialHistory();
  private readonly writer: Writer;
  private answered = 0;
  private wantedUntil = 0;
  private isAtWork = false;

  /** `access` is for the commands that the page shows. */
  constructor(cluster: Cluster, admin: AdminClient, caller: Caller, access: Access) {
    this.cluster = cluster;
    this.tokenCommand = access.scheme === "http" ? tokenCommand(cluster.plan, access) : "";
    this.lookout = new Lookout(cluster, admin);
    this.writer = new Writer({
      servers: caller.settings.endpoints.map((endpoint) => caller.servers.connectionTo(endpoint)),
      history: this.history,
      isWanted: () => now() < this.wantedUntil,
      onAnswer: (ms) => {
        this.answered++;
        this.latencies.answered(now(), ms);
        this.costs.answered(now(), ms);
      },
    });
    void this.lookout.watch(
      () => this.needsLookout(),
      () => this.onLook(),
    );
  }

  /** Applies a fault to servers and records it. Throws `CliError` if a server's state does not allow it. */
  async cause(kind: FaultKind, numbers: readonly number[]): Promise<void> {
    const { cause, text } = FAULTS[kind];
    const fitting = this.fitting(kind, numbers);
    if (fitting.length > 0) {
      const together = fitting.length > 1 && kind === "cut-off" ? " together" : "";
      const hitsCoordinator = fitting.some((number) => this.idOf(number) === this.lookout.coordinator);
      const role = hitsCoordinator && fitting.length === 1 && kind !== "start" ? ", the coordinator" : "";
      const command = this.commandOf(kind, fitting);
      this.costs.note(now(), `${text(`${this.namesOf(fitting)}${role}`)}${together}`, command, impactOf(kind, hitsCoordinator));
    }
    await cause(this.cluster, numbers);
  }

  /** Records an unexpected exit, such as a kill from a shell. The end of a removed server is no fault. */
  noteEnd({ planned }: ServerProcess, ending: Ending): void {
    if (ending.code !== EXIT_STATUS.halted) {
      const id = this.idOf(planned.number);
      const isCoordinator = id === this.lookout.coordinator;
      const name = `Server ${id}${isCoordinator ? ", the coordinator," : ""}`;
      this.costs.note(now(), `${name} ${describeEnding(ending)}`, "", isCoordinator ? "ousts" : "other");
    }
  }

  /** Takes back all faults, and starts the members that do not run. A removed server would only end again. */
  private async undo(): Promise<void> {
    await this.lookout.look();
    const ended = this.fitting("start").filter((number) => !this.lookout.isRemoved(number));
    if (ended.length > 0 || this.hasFaults()) {
      this.costs.note(now(), "Undid everything", this.commandOf("undo", []), "mends");
    }
    await this.takeBack(() => true);
    await FAULTS.start.cause(this.cluster, ended);
  }

  private async takeBack(isMeant: (number: number) => boolean): Promise<void> {
    for (const kind of REMEDIES) {
      const numbers = this.fitting(kind).filter(isMeant);
      if (numbers.length > 0) {
        await FAULTS[kind].cause(this.cluster, numbers);
      }
    }
  }

  /** Those of `numbers` at which `kind` would change something. */
  private fitting(kind: FaultKind, numbers: Iterable<number> = this.cluster.ids.keys()): readonly number[] {
    return [...new Set(numbers)].filter((number) => FAULTS[kind].fits(this.cluster, number));
  }

  private hasFaults(): boolean {
    return REMEDIES.some((kind) => this.fitting(kind).length > 0);
  }

  /** Answers a call of synod.Trial. */
  readonly answer = async (method: string, message: Uint8Array): Promise<Uint8Array | ApiError> => {
    try {
      switch (method) {
        case "Progress":
          return encode(ProgressResponseSchema, this.progress(fromBinary(ProgressRequestSchema, message).after));
        case "Fault":
          await this.onFault(fromBinary(FaultRequestSchema, message));
          return encode(FaultResponseSchema, {});
        case "History": {
          const { lines, next } = this.history.part(Number(fromBinary(TrialHistoryRequestSchema, message).from));
          return encode(TrialHistoryResponseSchema, { lines, next: BigInt(next) });
        }
        default:
          throw new Error(`\`synod up\` knows no call ${method}: it is older than its servers.`);
      }
    } catch (error) {
      return { status: GRPC_STATUS.FAILED_PRECONDITION, text: messageOf(error) };
    }
  };

  close(): void {
    this.wantedUntil = 0;
    this.writer.close();
    this.lookout.close();
  }

  private async onFault({ kind, servers, askedMs }: FaultRequest): Promise<void> {
    if (askedMs !== 0n && now() - Number(askedMs) > FAULT_MS_MAX) {
      throw new Error("The request has expired. Try again.");
    }
    if (kind === "undo") {
      return await this.undo();
    }
    if (!isFaultKind(kind)) {
      throw new Error(`'${kind}' is not a fault; expected one of ${Object.keys(FAULTS).join(", ")}, undo.`);
    }
    if (servers.length === 0 || !servers.every((number) => this.cluster.ids.has(number))) {
      throw new Error(`Name the servers, from 1 to ${this.cluster.ids.size}.`);
    }
    if (this.lookout.coordinator === 0) {
      // The page has statuses of its own, and may know the coordinator first.
      await this.lookout.look();
      await this.onLook();
    }
    const fitting = this.fitting(kind, servers);
    if (fitting.length === 0) {
      throw new Error(`${kind} changes nothing at ${this.namesOf(servers)}.`);
    }
    if (FAULTS[kind].silences && this.answering(fitting) === undefined) {
      throw new Error("This page needs one running server of synod up. Bring another one back first.");
    }
    await this.cause(kind, fitting);
  }

  /** Lets the client write for some time more. */
  private want(): void {
    this.wantedUntil = now() + WANTED_MS;
    if (this.isAtWork) {
      return;
    }
    this.isAtWork = true;
    this.costs.writes(now(), true);
    void this.writer.write().then(() => {
      this.isAtWork = false;
      this.costs.writes(now(), false);
    });
  }

  /** Without the page too: a server with a fault may be removed, and one that is no member may be about to get a new id. */
  private needsLookout(): boolean {
    return this.isAtWork || this.hasFaults() || this.cluster.running.some(({ planned }) => !this.lookout.isMember(planned.number));
  }

  private async onLook(): Promise<void> {
    const { lookout, cluster } = this;
    this.costs.coordinates(lookout.coordinator === 0 ? "" : `server ${lookout.coordinator}`, now());
    // A removed server ends only once it hears of its removal.
    await this.takeBack((number) => lookout.coordinator !== 0 && lookout.isRemoved(number));
    const planned = cluster.plan.servers.map(({ paxosAddress }) => paxosAddress);
    const joiners = lookout.members.map(({ paxosAddress }) => paxosAddress).filter((address) => !planned.includes(address));
    if (joiners.join() !== cluster.faults.joiners.join()) {
      cluster.changeFaults((faults) => {
        faults.joiners = joiners;
      });
    }
  }

  private progress(after: bigint): MessageInitShape<typeof ProgressResponseSchema> {
    this.want();
    const { errors, slowestMs } = this.writer;
    const { checked, lost, evidence } = this.history;
    const { first, slowestUs } = this.latencies.since(Number(after), now());
    return {
      servers: this.cluster.plan.servers.map(({ number }) => this.serverOf(number)),
      writes: {
        answered: BigInt(this.answered),
        errors: BigInt(errors),
        slowestUs: Math.round(slowestMs * MICROS_A_MILLI),
        checked: BigInt(checked),
        lost: BigInt(lost),
        evidence,
        waitsMs: Math.round(this.costs.waitedMs(now())),
      },
      costs: this.costs.list(now()),
      slowestUs: [...slowestUs],
      firstPiece: BigInt(first),
      tokenCommand: this.tokenCommand,
    };
  }

  private serverOf(number: number): MessageInitShape<typeof TrialServerSchema> {
    const running = this.cluster.processOf(number);
    return {
      number,
      replicaId: this.idOf(number),
      process: running === undefined ? "ended" : running.isPaused ? "paused" : "running",
      cutOff: this.cluster.faults.isCutOff(number),
      slowDisk: this.cluster.faults.isSlow(number),
      side: this.cluster.faults.sideOf(number),
    };
  }

  private idOf(number: number): number {
    return this.cluster.ids.get(number) ?? number;
  }

  private namesOf(numbers: readonly number[]): string {
    return `${numbers.length < 2 ? "server" : "servers"} ${joined(numbers.map((number) => String(this.idOf(number))))}`;
  }

  /** The client address of a server that runs, is not paused, and is not among `except`. */
  private answering(except: readonly number[]): string | undefined {
    return this.cluster.running.find(({ isPaused, planned }) => !isPaused && !except.includes(planned.number))?.planned.clientAddress;
  }

  /** The same call for a shell. It names no process, since another program may have its pid by then. It waits for a server that starts. */
  private commandOf(kind: FaultKind | "undo", servers: readonly number[]): string {
    const address = this.answering(kind !== "undo" && FAULTS[kind].silences ? servers : []);
    const request = `-H "authorization: Bearer $TOKEN" -d '${JSON.stringify({ kind, servers })}'`;
    return address === undefined ? "" : `curl -sS --retry 5 --retry-connrefused ${request} http://${address}/synod/Trial/Fault`;
  }
}

function encode<Schema extends DescMessage>(schema: Schema, fields: MessageInitShape<Schema>): Uint8Array {
  return toBinary(schema, create(schema, fields));
}

function impactOf(kind: FaultKind, hitsCoordinator: boolean): Impact {
  if (kind === "start" || kind === "resume" || kind === "reconnect") {
    return "mends";
  }
  return hitsCoordinator && (FAULTS[kind].silences === true || kind === "cut-off") ? "ousts" : "other";
}
