/**
 * "Break it": users try to make the cluster of `synod up` lose a write. This file causes the faults, runs a writing client while the page
 * is open, and reports the results. It must never let the page take down the last server that could undo a fault.
 */

import { create, fromBinary, type MessageInitShape, toBinary } from "@bufbuild/protobuf";
import {
  FaultRequestSchema,
  FaultResponseSchema,
  ProgressRequestSchema,
  ProgressResponseSchema,
  TrialHistoryRequestSchema,
  TrialHistoryResponseSchema,
  type TrialServerSchema,
} from "../../../api/gen/trial_pb.js";
import type { ApiError } from "../../../api/rpc/terms/synod-errors.js";
import { messageOf } from "../../../base/errors.js";
import { MICROS_A_MILLI } from "../../../base/time.js";
import { settingsOf } from "../../../client/calls/settings.js";
import { GRPC_STATUS } from "../../../grpc/terms/status.js";
import { asTyped } from "../../../terminal/as-typed.js";
import { CliError } from "../../../terminal/errors.js";
import { AdminClient, type AdminOptions } from "../../common/admin-client.js";
import type { Cluster } from "../cluster.js";
import { describeEnding, type Ending, type ServerProcess } from "../server-process.js";
import { Costs } from "./costs.js";
import { FAULTS, type FaultKind, isFaultKind, REMEDIES, serversText } from "./fault-kinds.js";
import { Latencies } from "./latencies.js";
import { Lookout } from "./lookout.js";
import { reachOf } from "./reach.js";
import { TrialHistory } from "./trial-history.js";
import { Writer } from "./writer.js";

/** How long the client keeps writing after the page's last request. Milliseconds. */
const WANTED_MS = 3000;
/** A pending write is reported after this time. Milliseconds. */
const WAIT_MS_MIN = 100;
/** An older request for a fault is refused. Milliseconds. */
const FAULT_MS_MAX = 3000;

const now = (): number => performance.timeOrigin + performance.now();

export class Trial {
  private readonly cluster: Cluster;
  private readonly url: string;
  private readonly client: AdminClient;
  private readonly lookout: Lookout;
  private readonly costs = new Costs();
  private readonly latencies = new Latencies();
  private readonly history = new TrialHistory();
  private readonly writer: Writer;
  private answered = 0;
  private slowestMs = 0;
  private wantedUntil = 0;
  private isAtWork = false;

  /** `url`: that of a server, for the commands that the page shows. */
  constructor(cluster: Cluster, options: AdminOptions, url: string) {
    this.cluster = cluster;
    this.url = url;
    this.client = new AdminClient(options);
    this.lookout = new Lookout(cluster, this.client);
    this.writer = new Writer({
      settings: settingsOf(options.endpoints, options),
      history: this.history,
      isWanted: () => this.isWanted(),
      onAnswer: (ms) => this.onAnswer(ms),
    });
  }

  /** Applies a fault to servers and records it. Throws `CliError` if a server's state does not allow it. */
  async cause(kind: FaultKind, numbers: readonly number[]): Promise<void> {
    const { fits, cause, text, command } = FAULTS[kind];
    const fitting = numbers.filter((number) => fits(this.cluster, number));
    if (fitting.length > 0) {
      const together = fitting.length > 1 && kind === "cut-off" ? " together" : "";
      const { coordinator } = this.lookout;
      const role = fitting.includes(coordinator) && fitting.length === 1 && kind !== "start" ? ", the coordinator" : "";
      const commands = command === undefined ? [this.callOf(kind, fitting)] : fitting.map((number) => command(this.cluster, number));
      this.costs.note(now(), `${text(`${serversText(fitting)}${role}`)}${together}`, commands);
    }
    await cause(this.cluster, numbers);
  }

  /** Records an unexpected exit, such as a kill from a shell. */
  noteEnd({ planned }: ServerProcess, ending: Ending): void {
    const role = planned.number === this.lookout.coordinator ? ", the coordinator," : "";
    this.costs.note(now(), `Server ${planned.number}${role} ${describeEnding(ending)}`, []);
  }

  /** Takes back all faults, and starts the servers that do not run. */
  async undo(): Promise<void> {
    const numbers = this.cluster.plan.servers.map(({ number }) => number);
    const todo = REMEDIES.map((kind) => ({ kind, servers: numbers.filter((number) => FAULTS[kind].fits(this.cluster, number)) })).filter(
      ({ servers }) => servers.length > 0,
    );
    if (todo.length > 0) {
      this.costs.note(now(), "Undid everything", [this.callOf("undo", [])]);
    }
    for (const { kind, servers } of todo) {
      await FAULTS[kind].cause(this.cluster, servers);
    }
  }

  /** Answers a call of synod.Trial. */
  readonly answer = async (method: string, message: Uint8Array): Promise<Uint8Array | ApiError> => {
    try {
      switch (method) {
        case "Progress":
          return toBinary(
            ProgressResponseSchema,
            create(ProgressResponseSchema, this.progress(fromBinary(ProgressRequestSchema, message).after)),
          );
        case "Fault": {
          const { kind, servers, askedMs } = fromBinary(FaultRequestSchema, message);
          if (askedMs !== 0n && now() - Number(askedMs) > FAULT_MS_MAX) {
            return { status: GRPC_STATUS.FAILED_PRECONDITION, text: "The request has expired. Try again." };
          }
          return (await this.onFault(kind, [...new Set(servers)])) ?? toBinary(FaultResponseSchema, create(FaultResponseSchema));
        }
        case "History": {
          const { lines, next } = this.history.part(Number(fromBinary(TrialHistoryRequestSchema, message).from));
          return toBinary(TrialHistoryResponseSchema, create(TrialHistoryResponseSchema, { lines, next: BigInt(next) }));
        }
        default:
          return { status: GRPC_STATUS.UNIMPLEMENTED, text: `\`synod up\` knows no call ${method}: it is older than its servers.` };
      }
    } catch (error) {
      const status = error instanceof CliError ? GRPC_STATUS.FAILED_PRECONDITION : GRPC_STATUS.INVALID_ARGUMENT;
      return { status, text: messageOf(error) };
    }
  };

  close(): void {
    this.wantedUntil = 0;
    this.writer.close();
    this.client.close();
  }

  private async onFault(kind: string, servers: readonly number[]): Promise<ApiError | undefined> {
    if (kind === "undo") {
      await this.undo();
      return undefined;
    }
    if (!isFaultKind(kind)) {
      return {
        status: GRPC_STATUS.INVALID_ARGUMENT,
        text: `'${kind}' is not a fault; expected one of ${Object.keys(FAULTS).join(", ")}, undo.`,
      };
    }
    const count = this.cluster.plan.servers.length;
    if (servers.length === 0 || servers.some((number) => number < 1 || number > count)) {
      return { status: GRPC_STATUS.INVALID_ARGUMENT, text: `Name the servers, from 1 to ${count}.` };
    }
    const fitting = servers.filter((number) => FAULTS[kind].fits(this.cluster, number));
    if (fitting.length === 0) {
      return { status: GRPC_STATUS.FAILED_PRECONDITION, text: `${kind} changes nothing at ${serversText(servers)}.` };
    }
    const left = this.cluster.running.filter(({ isPaused, planned }) => !isPaused && !fitting.includes(planned.number));
    if (FAULTS[kind].silences && left.length === 0) {
      return {
        status: GRPC_STATUS.FAILED_PRECONDITION,
        text: "This page needs one server that answers. Bring another one back first.",
      };
    }
    await this.cause(kind, fitting);
    return undefined;
  }

  private isWanted(): boolean {
    return now() < this.wantedUntil;
  }

  /** Lets the client write for some time more. */
  private want(): void {
    this.wantedUntil = now() + WANTED_MS;
    if (this.isAtWork) {
      return;
    }
    this.isAtWork = true;
    this.costs.writes(now(), true);
    void this.lookout.watch(
      () => this.isAtWork,
      (number) => this.costs.coordinates(`server ${number}`, now()),
    );
    void this.writer.write().then(() => {
      this.isAtWork = false;
      this.costs.writes(now(), false);
    });
  }

  private onAnswer(ms: number): void {
    this.answered++;
    this.slowestMs = Math.max(this.slowestMs, ms);
    this.latencies.answered(now(), ms);
    this.costs.answered(now(), ms);
  }

  private progress(after: bigint): MessageInitShape<typeof ProgressResponseSchema> {
    this.want();
    const { errors, waitsSince } = this.writer;
    const { checked, lost, evidence } = this.history;
    const waitsMs = waitsSince === null ? 0 : performance.now() - waitsSince;
    const { first, slowestUs } = this.latencies.since(Number(after), now());
    return {
      servers: this.cluster.plan.servers.map(({ number }) => this.serverOf(number)),
      ...(this.lookout.view === null ? {} : { reach: reachOf(this.lookout.view, (address) => this.sideOf(address)) }),
      writes: {
        answered: BigInt(this.answered),
        errors: BigInt(errors),
        slowestUs: Math.round(this.slowestMs * MICROS_A_MILLI),
        checked: BigInt(checked),
        lost: BigInt(lost),
        evidence,
        waitsMs: waitsMs < WAIT_MS_MIN ? 0 : Math.round(waitsMs),
      },
      costs: this.costs.list(now()).map(({ number, atMs, gap, ...cost }) => ({
        ...cost,
        number: BigInt(number),
        atMs: BigInt(Math.round(atMs)),
        gapFromMs: BigInt(Math.round(gap.fromMs)),
        gapUs: Math.round(gap.ms * MICROS_A_MILLI),
        commands: cost.commands.map((command) => asTyped(command)),
      })),
      slowestUs: [...slowestUs],
      firstPiece: BigInt(first),
    };
  }

  private serverOf(number: number): MessageInitShape<typeof TrialServerSchema> {
    const server = this.cluster.plan.servers[number - 1];
    const running = this.cluster.processOf(number);
    return {
      number,
      clientAddress: server?.clientAddress ?? "",
      process: running === undefined ? "ended" : running.isPaused ? "paused" : "running",
      cutOff: this.cluster.faults.isCutOff(number),
      slowDisk: this.cluster.faults.isSlow(number),
      coordinates: this.lookout.coordinator === number,
      votes: this.lookout.view?.voters.some(({ paxosAddress }) => paxosAddress === server?.paxosAddress) ?? false,
    };
  }

  /** The server's side of the partition; undefined if it cannot talk at all. */
  private sideOf(paxosAddress: string): number | undefined {
    const number = this.cluster.plan.servers.find((server) => server.paxosAddress === paxosAddress)?.number;
    const process = number === undefined ? undefined : this.cluster.processOf(number);
    return process === undefined || process.isPaused ? undefined : this.cluster.faults.sideOf(number ?? 0);
  }

  /** The call that does the same, for a shell. */
  private callOf(kind: string, servers: readonly number[]): string {
    const body = JSON.stringify({ kind, servers });
    return `curl -H "authorization: Bearer $TOKEN" -d '${body}' ${this.url}/synod/Trial/Fault`;
  }
}
