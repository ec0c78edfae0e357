/**
 * A server's private IPC channel to the `synod up` that started it. It receives the faults that users try out, and forwards their calls. A
 * server that was started in another way has no channel, so it can never be given a fault. All faults end when `synod up` does.
 */

import type { ApiError } from "../api/rpc/terms/synod-errors.ts";
import type { TrialCall } from "../api/synod/trial-service.ts";
import type { FileSystem } from "../core/ports/file.ts";
import type { PeerNetwork } from "../core/ports/peer-network.ts";
import type { ServerConfig } from "../core/server/terms/config.ts";
import type { Logger, MessageLine } from "../core/server/terms/logger.ts";
import { GRPC_STATUS } from "../grpc/terms/status.ts";
import { CutNetwork } from "./adapters/cut-network.ts";
import { SlowDisk } from "./adapters/slow-disk.ts";

/** Set by `synod up` for its servers, which then wait for its first message. */
export const UP_VARIABLE = "SYNOD_UP";

/** The faults that a server applies to itself. `cutFrom`: the Paxos addresses of the servers that it is cut off from. */
export type Faults = { readonly cutFrom: readonly string[]; readonly diskDelayMs: number };

/** A message from `synod up` to a server. The first one has the faults, and arrives before the server does anything. */
export type ToServer =
  | { readonly kind: "faults"; readonly faults: Faults }
  | { readonly kind: "answer"; readonly id: number; readonly answer: Uint8Array | ApiError };
/** A message from a server to `synod up`. */
export type ToSupervisor =
  { readonly kind: "call"; readonly id: number; readonly method: string; readonly message: Uint8Array } | Warning | Traced;
/** A warning or an error from the server's log. */
export type Warning = { readonly kind: "warning"; readonly code: string; readonly text: string };
/** A line of the log that `synod up --trace` shows. `at` is in nanoseconds of a clock that all processes of the machine share. */
export type Traced = { readonly kind: "traced"; readonly at: number; readonly line: TracedLine };
/** A line of the kind `elected` or `event` is about no message. */
type TracedLine = Omit<MessageLine, "kind"> & { readonly kind: MessageLine["kind"] | "elected" | "event" };

/** If `synod up` lags by this many lines, further ones are only in the log. */
const TRACED_WAITING_MAX = 1000;
/** Calls that may wait for their answer at the same time; a page has one or two. */
const CALLS_MAX = 64;
const NO_FAULTS: Faults = { cutFrom: [], diskDelayMs: 0 };
const GONE: ApiError = { status: GRPC_STATUS.UNAVAILABLE, text: "The `synod up` that started this server has ended. Start it again." };
const BUSY: ApiError = { status: GRPC_STATUS.RESOURCE_EXHAUSTED, text: "`synod up` does not answer. Look at its terminal." };

export class Supervisor {
  private readonly waiting = new Map<number, (answer: Uint8Array | ApiError) => void>();
  private lastId = 0;
  private tracedWaiting = 0;
  private faults = NO_FAULTS;
  private disk: SlowDisk | null = null;
  private network: CutNetwork | null = null;

  /** Resolves after the first message of `synod up`; null if `synod up` did not start this process. */
  static async find(): Promise<Supervisor | null> {
    if (process.env[UP_VARIABLE] === undefined || !process.connected) {
      return null;
    }
    const supervisor = new Supervisor();
    await new Promise<void>((resolve) => {
      process.on("message", (message: ToServer) => {
        supervisor.onMessage(message);
        resolve();
      });
      process.once("disconnect", () => {
        supervisor.onDisconnect();
        resolve();
      });
    });
    process.channel?.unref(); // the channel must not keep a stopped server alive
    return supervisor;
  }

  /** Wraps `inner` so that a fault can slow it down. */
  diskOver(inner: FileSystem): FileSystem {
    this.disk = new SlowDisk(inner);
    this.apply(this.faults);
    return this.disk;
  }

  /** Wraps `inner` so that a fault can cut off peers. */
  networkOver(inner: PeerNetwork): PeerNetwork {
    this.network = new CutNetwork(inner);
    this.apply(this.faults);
    return this.network;
  }

  /** Wraps `inner` so that `synod up` hears of warnings and errors, and at the level `trace` of coordinators and of catching up. */
  logOver(inner: Logger, { logLevel, paxosAddress }: ServerConfig): Logger {
    return {
      log: (level, code, text, fields) => {
        inner.log(level, code, text, fields);
        if ((level === "warn" || level === "error") && process.connected) {
          process.send?.({ kind: "warning", code, text } satisfies Warning, undefined, undefined, () => {}); // the log has it anyway
        } else if (logLevel === "trace" && (code === "coordination" || code === "caught-up")) {
          const coordinator = fields?.["coordinator"];
          this.trace({ kind: coordinator === paxosAddress ? "elected" : "event", text, peers: coordinator ? [String(coordinator)] : [] });
        }
      },
    };
  }

  /** Hands a line to `synod up --trace`. */
  readonly trace = (line: TracedLine): void => {
    if (this.tracedWaiting < TRACED_WAITING_MAX && process.connected) {
      this.tracedWaiting++;
      const traced: Traced = { kind: "traced", at: Number(process.hrtime.bigint()), line };
      process.send?.(traced, undefined, undefined, () => this.tracedWaiting--);
    }
  };

  /** Forwards a call to `synod up`. */
  readonly call: TrialCall = (method, message) => {
    if (!process.connected) {
      return Promise.resolve(GONE);
    }
    if (this.waiting.size >= CALLS_MAX) {
      return Promise.resolve(BUSY);
    }
    const id = ++this.lastId;
    const call: ToSupervisor = { kind: "call", id, method, message };
    return new Promise((resolve) => {
      this.waiting.set(id, resolve);
      process.send?.(call, undefined, undefined, (error) => {
        if (error !== null) {
          this.answer(id, GONE);
        }
      });
    });
  };

  private onMessage(message: ToServer): void {
    if (message.kind === "faults") {
      this.apply(message.faults);
    } else {
      this.answer(message.id, message.answer);
    }
  }

  private onDisconnect(): void {
    this.apply(NO_FAULTS);
    for (const id of [...this.waiting.keys()]) {
      this.answer(id, GONE);
    }
  }

  private answer(id: number, answer: Uint8Array | ApiError): void {
    this.waiting.get(id)?.(answer);
    this.waiting.delete(id);
  }

  private apply(faults: Faults): void {
    this.faults = faults;
    this.network?.cutFrom(faults.cutFrom);
    if (this.disk !== null) {
      this.disk.delayMs = faults.diskDelayMs;
    }
  }
}
