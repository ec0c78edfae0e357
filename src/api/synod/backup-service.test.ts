/**
 * The stream of a backup against a client made by hand: the parts in their order, no more of them than the client takes, one stream at a
 * time, and the state's memory given back however it ends.
 */

import assert from "node:assert/strict";
import { mock, test } from "node:test";
import { create, fromBinary, type MessageInitShape, toBinary } from "@bufbuild/protobuf";
import { ZERO_HASH } from "../../base/hash64.ts";
import { utf8Encode } from "../../base/utf8.ts";
import { revision } from "../../core/kv/model.ts";
import type { ReadWaiter } from "../../core/server/requests/reads.ts";
import { StoreError } from "../../core/server/terms/store-error.ts";
import { callerOf } from "../../grpc/terms/caller.ts";
import type { CancelReason, ServerStream, StreamHandler } from "../../grpc/terms/service.ts";
import { GRPC_STATUS } from "../../grpc/terms/status.ts";
import { NodeClock } from "../../main/adapters/node-clock.ts";
import { genesisConfiguration } from "../../paxos/terms/configuration.ts";
import { address, clusterId, diskId, formatClusterId, slot } from "../../paxos/terms/ids.ts";
import { BackupPartSchema, BackupRequestSchema, type TargetSchema } from "../gen/admin_pb.ts";
import { type BackupServer, BackupStreams } from "../rpc/long/backup-streams.ts";
import { handlersOf } from "../testing/handlers.ts";
import { type BackupSource, backupService } from "./backup-service.ts";

const STALL_MS = 150;
/** Longer than any backup here takes. */
const MANY_MS = 1000;
const CONFIGURATION = genesisConfiguration([{ address: address("a:1"), diskId: diskId("1".padStart(32, "0")) }]);

const CLUSTER = clusterId(5n);

function requestOf(waitMs = 0n): Uint8Array {
  const target = { clusterId: formatClusterId(CLUSTER), epoch: BigInt(CONFIGURATION.epoch) };
  return toBinary(BackupRequestSchema, create(BackupRequestSchema, { target, waitMs }));
}

function handlerOf(server: FakeServer) {
  return handlersOf(backupService(server, new BackupStreams(server, STALL_MS), 1000)).streaming.get("/synod.Admin/Backup") as StreamHandler;
}

/** A server with a state of `chunks` chunks, each of which takes two slices. */
class FakeServer implements BackupServer {
  readonly reads: ReadWaiter[] = [];
  readonly store = { busy: false };
  isShortOfMemory = false;
  opened = 0;
  closed = 0;
  handedOut = 0;
  private readonly chunks: number;

  constructor(chunks: number) {
    this.chunks = chunks;
  }

  readonly clock = new NodeClock();
  private readonly startMs = Date.now();

  nowMicros(): number {
    return 1000 * (Date.now() - this.startMs);
  }

  replicaStatus() {
    return { clusterId: CLUSTER, configuration: CONFIGURATION };
  }

  read(waiter: ReadWaiter): void {
    this.reads.push(waiter);
  }

  readStale(): void {
    assert.fail("a backup of synod.Admin asks a quorum");
  }

  openBackup(): BackupSource {
    this.opened++;
    let turns = 0;
    const fake = this;
    return {
      base: { index: slot(7), chain: ZERO_HASH, stateHash: ZERO_HASH, configuration: CONFIGURATION },
      revision: revision(9),
      pin: { reader: undefined, release: () => {} },
      get done() {
        return turns === 2 * fake.chunks;
      },
      next: () => {
        turns++;
        if (turns % 2 === 1) {
          return undefined;
        }
        fake.handedOut++;
        return utf8Encode(`chunk ${turns / 2}`);
      },
      fileHead: () => utf8Encode("head"),
      fileEnd: () => utf8Encode("tail"),
      close: () => {
        fake.closed++;
      },
    };
  }
}

/** A client that takes `room` messages until it is given more room. */
class FakeStream implements ServerStream {
  sendLong = (): boolean => false;
  readonly metadata = [];
  readonly caller = callerOf({ remoteAddress: "127.0.0.1", remotePort: 7 });
  readonly parts: string[] = [];
  status: number | null = null;
  text = "";
  private room: number;
  private drain: () => void = () => {};
  private cancelled: (reason: CancelReason) => void = () => {};

  private readonly request: Uint8Array;

  constructor(room = Number.POSITIVE_INFINITY, request: Uint8Array = requestOf()) {
    this.room = room;
    this.request = request;
  }

  get closed(): boolean {
    return this.status !== null;
  }

  get writable(): boolean {
    return this.room > 0;
  }

  deadlineMs(): undefined {
    return undefined;
  }

  sendHeaders(): void {}

  send(message: Uint8Array): boolean {
    if (this.room === 0) {
      return false;
    }
    this.room--;
    const { part } = fromBinary(BackupPartSchema, message);
    this.parts.push(part.case === "file" ? Buffer.from(part.value).toString() : `${part.case}`);
    return true;
  }

  /** The request comes at once. */
  onMessage(callback: (message: Uint8Array) => void): void {
    callback(this.request);
  }

  onHalfClose(): void {}
  pause(): void {}
  resume(): void {}

  onCancel(callback: (reason: CancelReason) => void): void {
    this.cancelled = callback;
  }

  onDrain(callback: () => void): void {
    this.drain = callback;
  }

  end(status: number = GRPC_STATUS.OK, text = ""): void {
    assert.equal(this.status, null, "a call ends once");
    this.status = status;
    this.text = text;
  }

  take(messages: number): void {
    this.room += messages;
    this.drain();
  }

  cancel(): void {
    this.status = GRPC_STATUS.CANCELLED;
    this.cancelled("cancelled");
  }
}

mock.timers.enable({ apis: ["setTimeout", "Date"] });

/** Time stands still but for this. */
function pass(ms: number): void {
  for (let passed = 0; passed < ms; passed++) {
    mock.timers.tick(1);
  }
}

test("the file in order, then its checksum; nothing is opened before the read is answered", () => {
  const server = new FakeServer(3);
  const stream = new FakeStream();
  handlerOf(server)(stream);
  pass(20);
  assert.deepEqual([server.opened, stream.parts], [0, []]);
  assert.equal(server.reads[0]?.deadline, 1_000_000);
  server.reads[0]?.answer();
  pass(MANY_MS);
  assert.deepEqual(stream.parts, ["head", "chunk 1", "chunk 2", "chunk 3", "tail", "fileEnd"]);
  assert.deepEqual([stream.status, server.closed], [GRPC_STATUS.OK, 1]);
});

test("each chunk of a backup is announced as garbage, so that the collector does not sleep until the next heartbeat", () => {
  const announced = new Set<number>();
  const server = new FakeServer(3);
  handlerOf(Object.assign(server, { expectGarbage: () => announced.add(server.handedOut) }))(new FakeStream());
  server.reads[0]?.answer();
  pass(MANY_MS);
  assert.deepEqual([...announced], [0, 1, 2, 3]);
});

test("a backup that is due in the middle of a large batch waits for its end", () => {
  const server = new FakeServer(1);
  const stream = new FakeStream();
  handlerOf(server)(stream);
  server.store.busy = true;
  server.reads[0]?.answer();
  assert.deepEqual([server.opened, server.reads.length, stream.status], [0, 2, null]);
  server.store.busy = false;
  server.reads[1]?.answer();
  pass(MANY_MS);
  assert.deepEqual([server.opened, stream.status], [1, GRPC_STATUS.OK]);
});

test("a client that takes no more is waited for with one part in hand, and given up if memory is short", () => {
  const server = new FakeServer(5);
  server.isShortOfMemory = true;
  const stream = new FakeStream(2);
  handlerOf(server)(stream);
  server.reads[0]?.answer();
  pass(STALL_MS / 2);
  assert.deepEqual([stream.parts, server.handedOut, stream.status], [["head", "chunk 1"], 2, null]);
  stream.take(3);
  pass(STALL_MS / 2);
  assert.deepEqual([stream.parts.at(-1), server.handedOut, stream.status], ["chunk 4", 5, null], "its patience begins anew");
  pass(MANY_MS);
  assert.deepEqual([stream.status, server.closed], [GRPC_STATUS.ABORTED, 1]);
  assert.match(stream.text, /stopped reading/);
});

for (const next of ["the client reads on", "memory runs short", "another backup is asked for"]) {
  test(`a backup whose client pauses for long stays open until ${next}`, () => {
    const server = new FakeServer(5);
    const [handler, stream, other] = [handlerOf(server), new FakeStream(2), new FakeStream()];
    handler(stream);
    server.reads[0]?.answer();
    pass(100 * STALL_MS);
    assert.deepEqual([stream.status, server.closed], [null, 0]);
    if (next === "the client reads on") {
      stream.take(100);
    } else if (next === "memory runs short") {
      server.isShortOfMemory = true;
    } else {
      handler(other);
      server.reads[1]?.answer();
    }
    pass(2 * MANY_MS);
    assert.equal(stream.status, next === "the client reads on" ? GRPC_STATUS.OK : GRPC_STATUS.ABORTED);
    assert.equal(other.status, next === "another backup is asked for" ? GRPC_STATUS.OK : null);
    assert.equal(server.closed, server.opened);
  });
}

test("the end waits for room as well, and is said once", () => {
  const server = new FakeServer(1);
  const stream = new FakeStream(3);
  handlerOf(server)(stream);
  server.reads[0]?.answer();
  pass(STALL_MS / 2);
  assert.deepEqual([stream.parts, stream.status], [["head", "chunk 1", "tail"], null]);
  stream.take(1);
  pass(MANY_MS);
  assert.deepEqual([stream.parts, stream.status], [["head", "chunk 1", "tail", "fileEnd"], GRPC_STATUS.OK]);
});

test("one at a time; a client that goes away, or a read that fails, makes room for the next", () => {
  const server = new FakeServer(1000);
  const handler = handlerOf(server);
  const first = new FakeStream();
  handler(first);
  server.reads[0]?.answer();
  const second = new FakeStream();
  handler(second);
  pass(500);
  assert.equal(second.status, GRPC_STATUS.RESOURCE_EXHAUSTED, "after half of its time");
  first.cancel();
  assert.equal(server.closed, 1);
  const third = new FakeStream();
  handler(third);
  server.reads[1]?.fail(new StoreError("unavailable", "not-applied", "No quorum."));
  assert.deepEqual([third.status, third.text], [GRPC_STATUS.UNAVAILABLE, "No quorum."]);
  const fourth = new FakeStream();
  handler(fourth);
  fourth.cancel();
  assert.equal(server.reads[2]?.isGone?.(), true);
  server.reads[2]?.answer();
  assert.equal(server.opened, 1, "nothing is opened for a client that is gone");
});

test("a backup waits for a short one that is under way, unless its client has left", () => {
  const server = new FakeServer(3);
  const streams = [new FakeStream(), new FakeStream(), new FakeStream()];
  streams.forEach(handlerOf(server));
  pass(600); // the wait for a quorum holds up no other backup, and does not count as a wait for the turn
  for (const read of server.reads.splice(0)) {
    read.answer();
  }
  assert.equal(server.opened, 1);
  streams[1]?.cancel();
  pass(200);
  assert.deepEqual([server.reads.length, server.closed], [1, 1]);
  server.reads[0]?.answer();
  pass(200);
  assert.deepEqual([streams[0]?.status, streams[2]?.status, server.opened], [GRPC_STATUS.OK, GRPC_STATUS.OK, 2]);
});

test("a client says how long it waits; an invalid request is refused", () => {
  const server = new FakeServer(1);
  handlerOf(server)(new FakeStream(1, requestOf(250n)));
  assert.equal(server.reads[0]?.deadline, 250_000);
  const stream = new FakeStream(1, Uint8Array.of(0xff));
  handlerOf(server)(stream);
  assert.deepEqual([stream.status, server.reads.length], [GRPC_STATUS.INVALID_ARGUMENT, 1]);
});

test("a backup names the cluster and the members that it is meant for, as other calls of operators do", () => {
  const server = new FakeServer(1);
  const answerTo = (target: MessageInitShape<typeof TargetSchema> | undefined): string => {
    const stream = new FakeStream(1, toBinary(BackupRequestSchema, create(BackupRequestSchema, target === undefined ? {} : { target })));
    handlerOf(server)(stream);
    return `${stream.status} ${stream.text}`;
  };
  assert.match(answerTo(undefined), /^3 The request names no target/);
  assert.match(answerTo({ clusterId: formatClusterId(clusterId(6n)), epoch: 1n }), /^9 This server belongs to the cluster/);
  assert.match(answerTo({ clusterId: formatClusterId(CLUSTER), epoch: 0n }), /^9 The members have changed/);
  assert.equal(server.reads.length, 0);
});
