/** A server for the handlers of etcd's services, played by a state machine alone: each write is decided at once, in a slot of its own. */

import type { DescMessage, MessageInitShape, MessageShape } from "@bufbuild/protobuf";
import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import { LEVEL_MAX } from "../../../base/levels.ts";
import { NO_SESSION } from "../../../core/kv/model.ts";
import { BatchBuilder } from "../../../core/kv/operations/batch.ts";
import { type Command, encodeCommand } from "../../../core/kv/operations/command.ts";
import type { Reply } from "../../../core/kv/operations/reply.ts";
import { Store } from "../../../core/kv/store.ts";
import type { Clock } from "../../../core/ports/clock.ts";
import type { ReadWaiter } from "../../../core/server/requests/reads.ts";
import type { WriteNumber, WriteWaiter } from "../../../core/server/requests/write.ts";
import { type Caller, callerOf } from "../../../grpc/terms/caller.ts";
import type { Metadata } from "../../../grpc/terms/metadata.ts";
import type { Responder, UnaryHandler } from "../../../grpc/terms/service.ts";
import { NodeClock } from "../../../main/adapters/node-clock.ts";
import { clusterId, replicaId } from "../../../paxos/terms/ids.ts";
import { gather } from "../../rpc/long/outflows.ts";
import type { Failure } from "../../rpc/terms/failure.ts";

export class StoreBackend {
  readonly store = Store.empty();
  readonly clock: Clock = new NodeClock();
  readonly identity = { clusterId: clusterId(0x0102030405060708n), lineage: { number: 0, random: 0n }, replica: replicaId(1) };
  readonly term = 7;
  /** How each call reached the state: "write", "read" or "stale". */
  readonly ways: string[] = [];

  nowMicros(): number {
    return 0;
  }

  submit(command: Command, waiter: WriteWaiter, number?: WriteNumber): void {
    this.ways.push("write");
    this.apply(command, number, (reply) => waiter.done(reply));
  }

  apply(
    command: Command,
    { session, seq, firstUnacked }: WriteNumber = { session: NO_SESSION, seq: 0, firstUnacked: 0 },
    onReply: (reply: Reply) => void = () => {},
  ): void {
    const builder = new BatchBuilder();
    builder.add(session, seq, firstUnacked, encodeCommand(command));
    this.store.applyBatch(this.store.appliedSlot + 1, builder.finish(), { onReply: (_session, _seq, reply) => onReply(reply) }, LEVEL_MAX);
  }

  read(waiter: ReadWaiter): void {
    this.ways.push("read");
    waiter.answer();
  }

  readStale(waiter: ReadWaiter): void {
    this.ways.push("stale");
    waiter.answer();
  }
}

/** The end of a unary call: its response, or why there is none. */
export type Ended<Desc extends DescMessage> = { readonly response: MessageShape<Desc> } | Failure;

/** Makes one unary call of a handler. */
export async function callUnary<In extends DescMessage, Out extends DescMessage>(
  handler: UnaryHandler | undefined,
  [request, response]: readonly [In, Out],
  init: MessageInitShape<In>,
  metadata: Metadata = [],
  caller: Partial<Caller> = {},
): Promise<Ended<Out>> {
  const ended = await callBytes(handler, toBinary(request, create(request, init)), metadata, caller);
  return ended instanceof Uint8Array ? { response: fromBinary(response, ended) } : ended;
}

/** The same with bytes for messages. Those of the request are overwritten as soon as the handler returns, as a socket's are. */
export function callBytes(
  handler: UnaryHandler | undefined,
  message: Uint8Array,
  metadata: Metadata = [],
  caller: Partial<Caller> = {},
): Promise<Uint8Array | Failure> {
  return new Promise((resolve, reject) => {
    const responder: Responder = {
      reply: (_stream, bytes) => resolve(new Uint8Array(bytes)),
      replyLong: (_stream, outflow) => gather(outflow, resolve, (status, text, trailers) => resolve({ status, text, trailers })),
      fail: (_stream, status, text, trailers = []) => resolve({ status, text, trailers }),
      metadata: () => metadata,
      deadlineMs: () => undefined,
      isOpen: () => true,
      onCancel: () => {},
      closed: false,
      caller: { ...callerOf({ remoteAddress: "127.0.0.1", remotePort: 7 }), ...caller },
    };
    if (handler === undefined) {
      reject(new Error("there is no such handler"));
    }
    handler?.(message, responder, 1);
    message.fill(0xff);
  });
}
