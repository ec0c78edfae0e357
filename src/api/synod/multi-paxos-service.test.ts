/** ElectCoordinator between servers that see different coordinators; the servers and the calls between them are played by the test. */

import { deepEqual, equal, match } from "node:assert/strict";
import { test } from "node:test";
import type { UnaryReply } from "../../grpc/channel.ts";
import { callerOf } from "../../grpc/terms/caller.ts";
import type { Metadata } from "../../grpc/terms/metadata.ts";
import type { Responder } from "../../grpc/terms/service.ts";
import { GRPC_STATUS, type GrpcStatus } from "../../grpc/terms/status.ts";
import { type Address, address, replicaId } from "../../paxos/terms/ids.ts";
import { ElectCoordinatorRequestSchema } from "../gen/keyvaluestore_pb.ts";
import { encode } from "../rpc/messages.ts";
import { handlersOf } from "../testing/handlers.ts";
import type { ElectServer } from "./elect.ts";
import { multiPaxosService } from "./multi-paxos-service.ts";

const A = address("127.0.0.1:9000");
const B = address("127.0.0.1:9001");
const C = address("127.0.0.1:9002");

/** The coordinator as each server sees it; null if it knows none. */
type Views = Map<Address, Address | null>;

/** An ElectCoordinatorRequest that names `successor`. */
function request(successor: Address): Uint8Array {
  return encode(ElectCoordinatorRequestSchema, { coordinator: successor });
}

/** Asks `at`; the calls that follow are in `calls`. */
function elect(views: Views, at: Address, message: Uint8Array, asked: { readonly metadata: Metadata; readonly calls: string[] }) {
  const { metadata, calls } = asked;
  return new Promise<UnaryReply>((resolve) => {
    const end = (status: GrpcStatus, statusMessage: string): void =>
      resolve({ status, statusMessage, trailers: [], ending: "answered", message: undefined });
    const responder: Responder = {
      reply: () => end(GRPC_STATUS.OK, ""),
      replyLong: () => {},
      fail: (_, status, text) => end(status, text),
      metadata: () => metadata,
      deadlineMs: () => undefined,
      isOpen: () => true,
      onCancel: () => {},
      closed: false,
      caller: callerOf({ remoteAddress: "127.0.0.1", remotePort: 7 }),
    };
    const server: ElectServer = {
      address: at,
      coordinator: views.get(at) ?? null,
      elect: (successor) => {
        calls.push(`${at} elects ${successor}`);
        views.set(at, successor);
      },
      waitForCoordinator: async (successor) => views.get(at) === successor || calls.includes(`${views.get(at)} elects ${successor}`),
      replicaStatus: () => ({
        blocked: null,
        voters: [A, B, C].map((voter, i) => ({ replica: replicaId(i + 1), address: voter, live: true })),
        members: [],
      }),
    };
    const rpcs = multiPaxosService({
      doubt: () => null,
      server,
      call: (peer, path, body, sent) => {
        calls.push(`${at} asks ${peer}`);
        equal(path, "/keyvaluestore.MultiPaxos/ElectCoordinator");
        return elect(views, peer, body, { metadata: sent, calls });
      },
    });
    handlersOf(rpcs).unary.get("/keyvaluestore.MultiPaxos/ElectCoordinator")?.(message, responder, 1);
  });
}

test("a server that does not coordinate asks the one that does", async () => {
  const calls: string[] = [];
  const reply = await elect(
    new Map([
      [A, C],
      [B, C],
      [C, C],
    ]),
    A,
    request(B),
    { metadata: [], calls },
  );
  equal(reply.status, GRPC_STATUS.OK);
  deepEqual(calls, [`${A} asks ${C}`, `${C} elects ${B}`]);
});

test("servers that take each other for the coordinator do not ask in a circle", async () => {
  const calls: string[] = [];
  const reply = await elect(
    new Map([
      [A, C],
      [B, null],
      [C, A],
    ]),
    A,
    request(B),
    { metadata: [], calls },
  );
  equal(reply.status, GRPC_STATUS.UNAVAILABLE);
  match(reply.statusMessage, /do not agree yet/);
  deepEqual(calls, [`${A} asks ${C}`]);
});
