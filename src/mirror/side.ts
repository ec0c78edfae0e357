/** The source or the target of an exact mirror. It waits out the failures that pass, and gives every other one the name of a stop. */
import { failedBy, hasServerCode } from "../client/calls/call-error.ts";
import type { CallOptions } from "../client/calls/caller.ts";
import { LOOKING_UP } from "../client/calls/line.ts";
import { hasCode, isPassing, isRefusedByAll, messageOf } from "../client/checks.ts";
import { StoreError } from "../client/error.ts";
import { insist, NEVER } from "../client/waiting.ts";
import { Maintenance, type ResponseHeader } from "../client/wire/etcd.ts";
import type { Method } from "../client/wire/protobuf.ts";
import { isCertificateRefused } from "../connect/refusals.ts";
import { Compacted, type Source } from "../follow/cluster.ts";
import { revisionOf } from "./inventory.ts";
import type { Calls, Ports, StorePort } from "./ports.ts";
import { stop } from "./stops.ts";

const WARN_EVERY_MS = 10_000;
/** A server that takes longer over its status counts as silent. */
export const ANSWER_MS = 1000;

type Context = Pick<Ports, "clock"> & { readonly signal: AbortSignal; readonly note: (line: string) => void };

export class Side {
  readonly name: "source" | "target";
  readonly caller: Calls;
  /** Its signal aborts when the mirror no longer needs this store. */
  readonly context: Context;
  /** Its failures are expected, and get no warning. */
  isLeaving = false;
  private readonly cluster: StorePort["cluster"];
  private warnAt = 0;

  constructor(name: Side["name"], { caller, cluster }: StorePort, context: Context) {
    this.name = name;
    this.caller = caller;
    this.cluster = cluster;
    this.context = context;
  }

  /** Repeats `work` until it succeeds, or the mirror ends. */
  async insist<T>(work: (caller: Calls) => Promise<T>): Promise<T> {
    const { signal, clock } = this.context;
    const result = await insist(
      () => work(this.caller),
      { endsAt: NEVER, signal, clock },
      (error) => this.bear(error),
    );
    signal.throwIfAborted();
    return result;
  }

  /** As `insist`, for calls that must all go to one server. */
  atOneServer<T>(work: (server: Source) => Promise<T>): Promise<T> {
    return this.insist(async () => {
      const server = await this.cluster.find(this.context.signal);
      try {
        return await work(server);
      } catch (error) {
        server.avoid();
        throw error;
      } finally {
        server.close();
      }
    });
  }

  read<I, O>(method: Method<I, O>, request: I, { responseBytesMax }: CallOptions = {}): Promise<O> {
    return this.insist((caller) => caller.read(method, request, { responseBytesMax }));
  }

  revision(): Promise<number> {
    return this.insist((caller) => revisionOf(caller, ""));
  }

  /** Who answers at `address`, if anybody. It needs no quorum. `waitsForDns`: a slow lookup does not count as silence. */
  async headerAt(address: string, { waitsForDns = false } = {}): Promise<ResponseHeader | undefined> {
    // The attempt in which a lookup ends may have no time left for the answer.
    for (let attempts = waitsForDns ? 2 : 1; ;) {
      try {
        return (await this.caller.at(address, Maintenance.status, {}, { timeoutMs: ANSWER_MS })).header;
      } catch (error) {
        attempts -= waitsForDns && error instanceof StoreError && failedBy(error, LOOKING_UP) ? 0 : 1;
        if (attempts === 0 || this.context.signal.aborted) {
          return undefined;
        }
      }
    }
  }

  /** True if `error` may pass, and throws its stop otherwise. */
  bear(error: unknown): true {
    const { signal, clock, note } = this.context;
    signal.throwIfAborted();
    // New servers with other certificates may take the addresses of a store that is leaving.
    if (!mayPass(error) && !(this.isLeaving && isRefusedByAll(error))) {
      throw this.stopOf(error);
    }
    if (!this.isLeaving && clock.steadyMs() >= this.warnAt) {
      this.warnAt = clock.steadyMs() + WARN_EVERY_MS;
      note(`Waiting for the ${this.name}: ${messageOf(error)}`);
    }
    return true;
  }

  private stopOf(error: unknown): unknown {
    if (error instanceof Compacted || hasCode(error, "compacted")) {
      return stop("compacted", `the ${this.name} no longer has a revision that the mirror needs`, error);
    }
    if (!(error instanceof StoreError) || error.code === "too-large") {
      return error; // `readPages` then asks for less
    }
    const reason = `the ${this.name} refuses: ${error.message}`;
    if (hasCode(error, "permission-denied", "unauthenticated") && !isCertificateRefused(error)) {
      return stop("denied", reason, error);
    }
    return stop(this.name === "target" && error.code === "no-space" ? "target-full" : "refused", reason, error);
  }
}

/** A server that is stopping fails in many ways, and a token that has expired is replaced by the next call. */
function mayPass(error: unknown): boolean {
  const isOldToken = hasServerCode(error, "invalid-auth-token", "auth-revision-old");
  return isPassing(error) || isOldToken || hasCode(error, "cancelled", "internal", "session-expired");
}
