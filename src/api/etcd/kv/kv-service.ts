/**
 * etcd's KV service over the state machine. A handler decodes its request, refuses in etcd's words what can be refused without the state,
 * and answers exactly once. It must never hold a view into a request after it returned.
 */

import { FieldReader } from "../../../base/field-reader.ts";
import { checkCommand, type Keys } from "../../../core/kv/auth/rights.ts";
import { isKvError, type KvError, kvError } from "../../../core/kv/error.ts";
import { TXN_OPERATIONS_MAX } from "../../../core/kv/limits.ts";
import { newFound, type RangeRequest, type TxnRequest } from "../../../core/kv/model.ts";
import type { Command } from "../../../core/kv/operations/command.ts";
import { isFiltered } from "../../../core/kv/operations/range.ts";
import type { Reply } from "../../../core/kv/operations/reply.ts";
import { mayWrite } from "../../../core/kv/operations/txn.ts";
import { checkDeleteRange, checkPut, checkTxn } from "../../../core/kv/operations/txn-check.ts";
import { Arena } from "../../../core/server/requests/arena.ts";
import type { ReadWaiter } from "../../../core/server/requests/reads.ts";
import type { WriteNumber } from "../../../core/server/requests/write.ts";
import type { Server } from "../../../core/server/server.ts";
import type { ServerConfig } from "../../../core/server/terms/config.ts";
import { tooManyListed } from "../../../core/server/terms/store-error.ts";
import type { ServerStream } from "../../../grpc/terms/service.ts";
import { GRPC_STATUS } from "../../../grpc/terms/status.ts";
import { CompactionRequestSchema, CompactionResponseSchema, KV } from "../../gen/etcd/rpc_pb.ts";
import { type About, aboutOperation } from "../../rpc/audit/writes.ts";
import { type Call, deadlineOf, REQUEST_MS_MAX, ReadCall, WriteCall } from "../../rpc/calls.ts";
import { type CallOptions, fail, failStream, serverStream } from "../../rpc/handlers.ts";
import { copyBytesMax, type LongAnswer } from "../../rpc/long/long-answer.ts";
import { decode, encode } from "../../rpc/messages.ts";
import { type Rpc, raw, streaming } from "../../rpc/rpc.ts";
import { SessionTokens } from "../../rpc/session-token.ts";
import { ofKvError, ofStoreError, Refusal, refusal } from "../../rpc/terms/etcd-errors.ts";
import type { Who } from "../../rpc/who.ts";
import { headerOf } from "../header.ts";
import { type RangeRead, readDeleteRange, readPut, readRange, readTxnRequest, type Writable } from "./kv-requests.ts";
import { answerOf, answerOfPinned, encodeGet } from "./kv-responses.ts";
import { answerRange, streamedRange } from "./range-reads.ts";
import { writeNumberOf } from "./write-number.ts";

/** The part of a server that the handlers use. */
export type KvBackend = Pick<Server, "submit" | "read" | "readStale" | "store" | "nowMicros" | "identity" | "term" | "clock">;
export type KvOptions = CallOptions & { readonly server: KvBackend; readonly config: Partial<Pick<ServerConfig, "maxTxnOps">> };

/** For the audit log, if the gate refuses the request. */
export function aboutTxn(message: Uint8Array, who: Who): About {
  return aboutOperation(who, readTxnRequest(new FieldReader().begin(message)).txn);
}

function rangeNeedsQuorum(message: Uint8Array): boolean {
  return !readRange(fields.begin(message)).isStale;
}

function txnNeedsQuorum(message: Uint8Array): boolean {
  return !isSerializable(readTxnRequest(fields.begin(message)).txn);
}

export function kvService(options: KvOptions): readonly Rpc[] {
  const { server } = options;
  const service = new KvService(server, options.config.maxTxnOps ?? TXN_OPERATIONS_MAX);
  const { range, rangeStream, put, deleteRange, txn, compact } = KV.method;
  return [
    raw(range, { access: "reader", needs: "data", needsQuorum: rangeNeedsQuorum, http: "/v3/kv/range" }, service.range.bind(service)),
    raw(put, { access: "writer", needs: "caught-up", http: "/v3/kv/put" }, service.put.bind(service)),
    raw(deleteRange, { access: "writer", needs: "caught-up", http: "/v3/kv/deleterange" }, service.deleteRange.bind(service)),
    raw(
      txn,
      { access: "writer", needs: "data", needsQuorum: txnNeedsQuorum, http: "/v3/kv/txn", about: aboutTxn },
      service.txn.bind(service),
    ),
    raw(compact, { access: "root", needs: "caught-up", http: "/v3/kv/compaction" }, service.compact.bind(service)),
    streaming(rangeStream, { access: "reader", needs: "data" }, serverStream(service.rangeStream.bind(service))),
  ];
}

/** One for all requests: each is read to its end before the next. */
const fields = new FieldReader();
const found = newFound();

/** Refuses what the state machine would refuse in any state. */
function check(error: KvError | undefined): void {
  if (error !== undefined) {
    throw new Refusal(ofKvError(error));
  }
}

function checkRange(range: RangeRead): RangeRead {
  check(range.key.length === 0 ? kvError("key-not-provided") : range.isSortable ? undefined : kvError("invalid-sort"));
  return range;
}

/** Replaces the keys of a request, which are views, by copies. */
function copyKeys(range: Writable<RangeRead>, copy = (bytes: Uint8Array): Uint8Array => bytes.slice()): RangeRead {
  range.key = copy(range.key);
  if (range.rangeEnd !== undefined) {
    range.rangeEnd = copy(range.rangeEnd);
  }
  return range;
}

class KvService {
  private readonly server: KvBackend;
  private readonly arena = new Arena();
  private readonly tokens: SessionTokens;
  private readonly txnOperationsMax: number;

  constructor(server: KvBackend, txnOperationsMax: number) {
    this.txnOperationsMax = txnOperationsMax;
    this.server = server;
    this.tokens = new SessionTokens(server);
  }

  range(message: Uint8Array, call: Call): void {
    const range = copyKeys(checkRange(readRange(fields.begin(message))), this.arena.copy);
    const answer = (): number => {
      const { store } = this.server;
      const refused = call.who.checkRead(range);
      if (refused !== undefined) {
        fail(call, refused);
        return 0;
      }
      if (range.rangeEnd === undefined && wantsNewest(range)) {
        const pair = store.find(range.key, found) ? found : undefined;
        const bytes = pair === undefined ? 0 : pair.valueEnd - pair.keyFrom;
        if (bytes <= copyBytesMax(call.responder)) {
          const response = encodeGet(store.revision, pair, this.server);
          call.responder.reply(call.stream, response);
          return response.length;
        }
      }
      const pinned = store.pinRange(copyKeys(range)); // a long answer must not keep the arena's buffer
      if ("kind" in pinned) {
        fail(call, ofKvError(pinned));
        return 0;
      }
      return answerRange(pinned, this.server, call, range);
    };
    this.read(new ReadCall(call, answer, range, message.length), range.isStale);
  }

  rangeStream(message: Uint8Array, stream: ServerStream, who: Who): void {
    const range = copyKeys(checkRange(readRange(fields.begin(message))));
    checkStreamable(range);
    const begunAt = this.server.nowMicros();
    const waiter: ReadWaiter = {
      deadline: deadlineOf(this.server, stream.deadlineMs(), REQUEST_MS_MAX),
      policy: who.policy,
      requestBytes: message.length,
      answer: () => {
        const refused = who.checkRead(range);
        if (refused !== undefined) {
          failStream(stream, refused);
          return 0;
        }
        const pinned = this.server.store.pinRange(range);
        if ("kind" in pinned) {
          failStream(stream, ofKvError(pinned));
        } else {
          const parts = streamedRange(pinned, this.server).loggedFor({ who, begunAt }, range);
          stream.sendLong(parts) ? stream.end() : parts.close();
        }
        return 0;
      },
      isGone: () => stream.closed,
      fail: (error) => failStream(stream, ofStoreError(error)),
    };
    this.read(waiter, range.isStale);
  }

  put(message: Uint8Array, call: Call): void {
    const put = readPut(fields.begin(message));
    check(checkPut(put));
    this.submit(put, call);
  }

  deleteRange(message: Uint8Array, call: Call): void {
    const request = readDeleteRange(fields.begin(message));
    check(checkDeleteRange(request));
    this.submit(request, call);
  }

  /** A transaction that cannot write is a read, and ignores the number of a write. In the log it would hold up every write. */
  txn(message: Uint8Array, call: Call): void {
    const { txn, flaws } = readTxnRequest(fields.begin(message), this.txnOperationsMax);
    check(checkTxn(txn, flaws, this.txnOperationsMax));
    if (mayWrite(txn)) {
      this.submit(txn, call);
    } else if (this.server.store.listsTooMuch(txn)) {
      fail(call, ofStoreError(tooManyListed()));
    } else {
      const request = new Uint8Array(message);
      const keys = firstKeysOf(txn);
      const asked = keys && { key: keys.key.slice(), rangeEnd: keys.rangeEnd?.slice() };
      this.read(new ReadCall(call, () => this.answerReads(request, call, asked), asked, request.length), isSerializable(txn));
    }
  }

  /** etcd keeps the events at `revision`, while our command drops them, so the command gets the previous revision. */
  compact(message: Uint8Array, call: Call): void {
    const revision = Number(decode(CompactionRequestSchema, message).revision);
    if (revision < 0) {
      throw refusal("compacted");
    }
    const number = this.numberOf(call);
    const answer = (): number => {
      const refused = call.who.check() ?? (revision > this.server.store.revision ? ofKvError(kvError("future-revision")) : undefined);
      if (refused !== undefined) {
        fail(call, refused);
      } else {
        this.submit({ kind: "compact", revision: Math.max(0, revision - 1) }, call, number);
      }
      return 0;
    };
    this.server.read(new ReadCall(call, answer));
  }

  /** Answers a transaction that cannot write. It has waited as bytes, which take far less memory than its operations. */
  private answerReads(request: Uint8Array, call: Call, asked: Keys | undefined): number {
    const { txn } = readTxnRequest(fields.begin(request), this.txnOperationsMax);
    const refused = call.who.check(
      (auth, id) => checkCommand(auth, id, txn),
      () => aboutOperation(call.who, txn),
    );
    if (refused !== undefined) {
      fail(call, refused);
      return 0;
    }
    const { server } = this;
    const { responder, stream } = call;
    const short = server.store.readShortTxn(txn, copyBytesMax(responder));
    if (short !== undefined && isKvError(short)) {
      fail(call, ofKvError(short));
      return 0;
    }
    const response =
      short === undefined
        ? answerOfPinned(server.store.pinTxn(txn), request.length, server)
        : answerOf(short, server, copyBytesMax(responder));
    if (!(response instanceof Uint8Array)) {
      response.loggedFor(call, asked).reply(responder, stream);
      return 0;
    }
    responder.reply(stream, response);
    return response.length;
  }

  private read(waiter: ReadWaiter, mayBeStale: boolean): void {
    if (mayBeStale) {
      this.server.readStale(waiter);
    } else {
      this.server.read(waiter);
    }
  }

  private submit(command: Command, call: Call, number = this.numberOf(call)): void {
    call.who.submit(this.server, command, new WriteCall(call, this.encodeReply), number);
  }

  private numberOf({ responder, stream }: Call): WriteNumber | undefined {
    return writeNumberOf(responder.metadata(stream), this.tokens);
  }

  private readonly encodeReply = (reply: Reply, { responder }: Call): Uint8Array | LongAnswer => {
    switch (reply.kind) {
      case "put":
      case "deleteRange":
      case "txn":
        return answerOf(reply, this.server, copyBytesMax(responder));
      default:
        return encode(CompactionResponseSchema, { header: headerOf(this.server, reply.revision) });
    }
  };
}

/** Refuses what etcd cannot stream, in its words. */
function checkStreamable(range: RangeRequest): void {
  const { sortOrder, sortTarget = "key" } = range;
  const isSorted = sortOrder === "descend" || sortTarget !== "key";
  if (isSorted || isFiltered(range)) {
    const text = `RangeStream does not support ${isSorted ? "custom sort orders" : "revision filters"}`;
    throw new Refusal({ status: GRPC_STATUS.UNIMPLEMENTED, text, trailers: [] });
  }
}

/** Whether a read of one key is the usual one: the whole pair as it is now. */
function wantsNewest(range: RangeRequest): boolean {
  const { revision = 0, keysOnly, countOnly } = range;
  return revision <= 0 && keysOnly !== true && countOnly !== true && !isFiltered(range);
}

/** Whether local state may answer a transaction: it compares no range, and its operations are serializable reads, at least one. */
function isSerializable({ compares, success, failure }: TxnRequest): boolean {
  const operations = [...success, ...failure];
  return (
    operations.length > 0 &&
    operations.every((operation) => "isStale" in operation && operation.isStale === true) &&
    compares.every(({ rangeEnd }) => rangeEnd === undefined)
  );
}

/** The keys by which the log of slow calls names a transaction. */
function firstKeysOf({ compares, success, failure }: TxnRequest): Keys | undefined {
  const first = success[0] ?? failure[0];
  return (first?.kind === "txn" ? firstKeysOf(first) : first) ?? compares[0];
}
