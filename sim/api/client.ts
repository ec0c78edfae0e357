/**
 * The typed client through which simulated users and operators call a server. Requests and responses pass as encoded messages. It checks
 * one thing itself, for every answer: a member shows what it has acknowledged.
 */

import {
  create,
  type DescMessage,
  type DescMethod,
  fromBinary,
  type MessageInitShape,
  type MessageShape,
  toBinary,
} from "@bufbuild/protobuf";
import type { Caller } from "../../src/grpc/terms/caller.ts";
import { type Metadata, metadataGet } from "../../src/grpc/terms/metadata.ts";
import { pathOf } from "../../src/grpc/terms/path.ts";
import type { CancelReason } from "../../src/grpc/terms/service.ts";
import { GRPC_STATUS } from "../../src/grpc/terms/status.ts";
import { type Engine, MICROS_A_MILLI } from "../engine/engine.ts";
import type { Tally } from "../engine/tally.ts";
import { Violation } from "../observer.ts";
import type { Ending } from "./call.ts";
import type { ClientPort } from "./port.ts";

/** A process on the server's machine that proves nothing. */
export const PLAIN_CALLER: Caller = { address: "127.0.0.1:50000", isLoopback: true, isEncrypted: true, proof: null };
/** The same with the cluster's secret, which makes it root. */
export const SECRET_CALLER: Caller = { ...PLAIN_CALLER, proof: { kind: "secret", fingerprint: "simulated" } };

const WINDOW_BYTES = 64 * 1024;
/** Counts unless a call names another agent before it. */
const DEFAULT_AGENT = ["user-agent", "synod"] as const;

/** The servers as clients see them, and the time they live in. */
export interface Servers {
  readonly engine: Engine;
  /** Counts the answers of each call. */
  readonly tally?: Tally;
  readonly monitor: { fail(error: unknown): void };
  /** `port` is null while the server does not listen. */
  readonly machines: readonly { readonly port: ClientPort | null }[];
}

/** `outcome` is "not-applied" only if the server said so, or if nothing listened (`isDown`). */
export type Failure = Ending & { readonly ok: false; readonly outcome: "not-applied" | "unknown"; readonly isDown: boolean };
export type Result<Response> = { readonly ok: true; readonly response: Response } | Failure;

export type Options = {
  readonly token?: string | undefined;
  readonly metadata?: Metadata;
  /** In true time. Without one the call may wait for ever. */
  readonly deadlineMs?: number;
  /** The client gives up so early, which the server does not know beforehand. */
  readonly cancelAfterMs?: number;
};

export type StreamOptions<Response> = Options & {
  /** See `CallOptions`. */
  readonly windowBytes?: number;
  readonly onMessage: (response: Response) => void;
  /** Called once, with null for OK; not after `cancel`. */
  readonly onEnd: (failure: Failure | null) => void;
};

/** The client's end of a streaming call. Once it is over, its methods do nothing. */
export interface Stream<Request> {
  readonly isOpen: boolean;
  send(request: Request): void;
  /** Says that no more requests follow. */
  end(): void;
  cancel(): void;
  /** Stops reading responses, so that the server's window fills. */
  pause(): void;
  resume(): void;
}

export type Method<In extends DescMessage, Out extends DescMessage> = DescMethod & { readonly input: In; readonly output: Out };

const DOWN: Failure = { ...failureOf(GRPC_STATUS.UNAVAILABLE, "connection refused"), outcome: "not-applied", isDown: true };
const GIVEN_UP = {
  deadline: failureOf(GRPC_STATUS.DEADLINE_EXCEEDED, "deadline exceeded"),
  cancelled: failureOf(GRPC_STATUS.CANCELLED, "cancelled"),
};

export class ApiClient {
  private readonly servers: Servers;
  private readonly caller: Caller;

  constructor(servers: Servers, caller: Caller = SECRET_CALLER) {
    this.servers = servers;
    this.caller = caller;
  }

  /** The same caller on a connection of its own. Connections take turns when writes are held. */
  fromPort(port: number): ApiClient {
    return new ApiClient(this.servers, { ...this.caller, address: `127.0.0.1:${port}` });
  }

  /** One unary call. It never rejects. */
  call<In extends DescMessage, Out extends DescMessage>(
    server: number,
    method: Method<In, Out>,
    request: MessageInitShape<In>,
    options: Options = {},
  ): Promise<Result<MessageShape<Out>>> {
    const port = this.servers.machines[server]?.port;
    // A repeated write gets the answer of its first run, with that revision.
    const shown = metadataGet(options.metadata ?? [], "synod-seq") === undefined ? (port?.shownRevision ?? 0) : 0;
    return new Promise((resolve) => {
      const onMessage = (response: MessageShape<Out>): void => {
        demandShown(`n${server + 1} answers ${method.name}`, revisionOf(response), shown);
        resolve({ ok: true, response });
      };
      this.open(server, method, { ...options, onMessage, onEnd: (failure) => failure !== null && resolve(failure) }).send(request);
    });
  }

  /** One streaming call. */
  open<In extends DescMessage, Out extends DescMessage>(
    server: number,
    method: Method<In, Out>,
    options: StreamOptions<MessageShape<Out>>,
  ): Stream<MessageInitShape<In>> {
    const { engine, machines } = this.servers;
    const { token, metadata = [], deadlineMs, cancelAfterMs, windowBytes = WINDOW_BYTES } = options;
    const port = machines[server]?.port ?? null;
    const call = port?.begin(pathOf(method), {
      caller: this.caller,
      metadata: token === undefined ? [...metadata, DEFAULT_AGENT] : [...metadata, DEFAULT_AGENT, ["token", token]],
      deadlineMs,
      windowBytes,
      onMessage: (message) => {
        const response = fromBinary<Out>(method.output, message);
        port.shownRevision = Math.max(port.shownRevision, revisionOf(response));
        this.servers.tally?.add(answeredCase(method));
        options.onMessage(response);
      },
      onEnd: ({ status, text, trailers }) => {
        close();
        if (String(metadataGet(trailers, "synod-detail")).includes("this caller has the most")) {
          this.servers.tally?.add("write refused by the fair queue");
        }
        if (String(metadataGet(trailers, "synod-detail")).includes("than the servers replicate in time")) {
          this.servers.tally?.add("write refused for a full link");
        }
        options.onEnd(status === GRPC_STATUS.OK ? null : failureOf(status, text, trailers));
      },
    });
    const close = (reason?: CancelReason): void => {
      timer?.cancel();
      if (stream.isOpen && call !== undefined) {
        port?.forget(call);
        reason !== undefined && call.cancel(reason);
      }
      stream.isOpen = false;
    };
    const reason = cancelAfterMs === undefined ? "deadline" : "cancelled";
    const waitMs = call === undefined ? 0 : (cancelAfterMs ?? deadlineMs);
    const giveUp = (): void => {
      close(reason);
      options.onEnd(call === undefined ? DOWN : GIVEN_UP[reason]);
    };
    const timer = waitMs === undefined ? undefined : engine.after(waitMs * MICROS_A_MILLI, () => this.guard(giveUp));
    const stream = {
      isOpen: true,
      send: (request: MessageInitShape<In>) => call?.request(toBinary<In>(method.input, create<In>(method.input, request))),
      end: () => call?.halfClose(),
      cancel: () => close("cancelled"),
      pause: () => call?.stopReading(),
      resume: () => call?.readOn(),
    };
    return stream;
  }

  /** Runs a client's script. What it throws ends the run. */
  spawn(script: () => Promise<void>): void {
    const { engine, monitor } = this.servers;
    script().catch((error: unknown) => monitor.fail(error));
    engine.stir();
  }

  /** Resolves after `millis` of true time. */
  sleep(millis: number): Promise<void> {
    return new Promise((resolve) => this.servers.engine.after(millis * MICROS_A_MILLI, () => this.guard(resolve)));
  }

  private guard(work: () => void): void {
    this.servers.engine.stir();
    try {
      work();
    } catch (error) {
      this.servers.monitor.fail(error);
    }
  }
}

/** The name under which the answers of a call are counted. */
export function answeredCase({ parent, name }: DescMethod): string {
  return `call ${parent.name}.${name}`;
}

/** `shown`: the port's `shownRevision` when the request was sent. A `revision` of 0 names none. */
export function demandShown(what: string, revision: number, shown: number): void {
  if (revision !== 0 && revision < shown) {
    throw new Violation("shown", `${what} at revision ${revision}, although it had named revision ${shown} before it was asked`);
  }
}

/** The revision in the header of one of etcd's responses; 0 without one. */
export function revisionOf(response: object): number {
  const { header } = response as { readonly header?: { readonly revision?: bigint } };
  return Number(header?.revision ?? 0);
}

function failureOf(status: number, text: string, trailers: Metadata = []): Failure {
  const outcome = metadataGet(trailers, "synod-outcome") === "not-applied" ? "not-applied" : "unknown";
  return { ok: false, status, text, trailers, outcome, isDown: false };
}
