/** ChangeMembers and Handover from the bytes of the request to the status of the answer; the server behind them is played by the test. */

import { deepEqual, equal, match } from "node:assert/strict";
import { test } from "node:test";
import { create, fromBinary, type MessageInitShape, toBinary } from "@bufbuild/protobuf";
import type { ChangeOutcome } from "../../core/server/requests/changes.ts";
import { callerOf } from "../../grpc/terms/caller.ts";
import type { Responder, UnaryHandler } from "../../grpc/terms/service.ts";
import { GRPC_STATUS } from "../../grpc/terms/status.ts";
import { type Address, address, clusterId, replicaId, slot } from "../../paxos/terms/ids.ts";
import type { MembershipChange } from "../../paxos/terms/message.ts";
import type { Member } from "../../paxos/views/status.ts";
import { ChangeMembersRequestSchema, ChangeMembersResponseSchema, HandoverRequestSchema, HandoverResponseSchema } from "../gen/admin_pb.ts";
import { handlersOf } from "../testing/handlers.ts";
import { type MemberServiceOptions, memberService } from "./member-service.ts";

const [A, B, C, D] = ["127.0.0.1:9000", "127.0.0.1:9001", "127.0.0.1:9002", "127.0.0.1:9003"].map(address) as [
  Address,
  Address,
  Address,
  Address,
];

type Answer = { readonly status: number; readonly text: string; readonly message: Uint8Array };

function call(handler: UnaryHandler, message: Uint8Array, deadlineMs?: number): Promise<Answer> {
  return new Promise((resolve) => {
    const responder: Responder = {
      reply: (_, reply) => resolve({ status: GRPC_STATUS.OK, text: "", message: reply.slice() }),
      replyLong: () => {},
      fail: (_, status, text) => resolve({ status, text, message: new Uint8Array() }),
      metadata: () => [],
      deadlineMs: () => deadlineMs,
      isOpen: () => true,
      onCancel: () => {},
      closed: false,
      caller: callerOf({ remoteAddress: "127.0.0.1", remotePort: 7 }),
    };
    handler(message, responder, 1);
  });
}

const member = (id: number, at: Address, lag: number | null, kind: Member["kind"] = "voter"): Member => ({
  replica: replicaId(id),
  address: at,
  build: null,
  priority: 0,
  absence: null,
  disk: "ok",
  name: "",
  clientAddress: "",
  kind,
  electable: true,
  live: true,
  lag,
});

/** A server that follows or is `coordinator`; C does not answer, D observes. */
function server(options: {
  readonly outcome?: ChangeOutcome;
  readonly coordinator?: Address | null;
  readonly voters?: readonly Address[];
}) {
  const asked: Array<readonly [change: MembershipChange, withinMs: number]> = [];
  const elected: Address[] = [];
  let { coordinator = A } = options;
  const backend: MemberServiceOptions["server"] = {
    address: A,
    get coordinator() {
      return coordinator;
    },
    elect: (successor) => {
      elected.push(successor);
      coordinator = successor;
    },
    waitForCoordinator: async (successor) => coordinator === successor,
    change: async (change, withinMs) => {
      asked.push([change, withinMs]);
      return options.outcome ?? { ok: true, slot: slot(7) };
    },
    replicaStatus: () => ({
      clusterId: clusterId(0xc1n),
      configuration: { epoch: 4, slot: slot(2), tieBreak: replicaId(1), settled: true, unsettled: [] },
      blocked: null,
      voters: (options.voters ?? [A, B, C]).map((at, i) => ({ replica: replicaId(i + 1), address: at, live: at !== C })),
      members: [member(1, A, null), member(2, B, 3), member(3, C, 0), member(4, D, 0, "observer")],
    }),
  };
  const handlers = handlersOf(
    memberService({
      server: backend,
      waitMsMax: 5000,
      call: async () => ({ status: GRPC_STATUS.OK, statusMessage: "", trailers: [], ending: "answered", message: undefined }),
    }),
  ).unary;
  return {
    change: handlers.get("/synod.Admin/ChangeMembers") as UnaryHandler,
    handover: handlers.get("/synod.Admin/Handover") as UnaryHandler,
    asked,
    elected,
  };
}

type ChangeRequest = MessageInitShape<typeof ChangeMembersRequestSchema>;
const TARGET = { clusterId: "00000000000000c1", epoch: 4n };

function changeRequest(change: NonNullable<ChangeRequest["change"]>, target: ChangeRequest["target"] = TARGET): Uint8Array {
  return toBinary(ChangeMembersRequestSchema, create(ChangeMembersRequestSchema, { change, target }));
}

function handoverRequest(successor: string): Uint8Array {
  return toBinary(HandoverRequestSchema, create(HandoverRequestSchema, { target: TARGET, successor }));
}

test("each change reaches the server with the time that the client leaves", async () => {
  for (const kind of ["promote", "remove", "moveTieBreak"] as const) {
    const { change, asked } = server({});
    const answer = await call(change, changeRequest({ case: kind, value: 4n }), 1000);
    deepEqual(asked, [[{ kind, replica: 4 }, 800]]);
    equal(fromBinary(ChangeMembersResponseSchema, answer.message).slot, 7n);
  }
  const { change, asked } = server({});
  await call(change, changeRequest({ case: "remove", value: 4n }));
  equal(asked[0]?.[1], 4800, "without a deadline as long as any request may take");
});

test("a refusal is FAILED_PRECONDITION, an open outcome is UNAVAILABLE, each with its text", async () => {
  const refused = server({ outcome: { ok: false, text: "No quorum would be left. Start it.", isOpen: false } });
  const request = changeRequest({ case: "remove", value: 2n });
  deepEqual(await call(refused.change, request), {
    status: GRPC_STATUS.FAILED_PRECONDITION,
    text: "No quorum would be left. Start it.",
    message: new Uint8Array(),
  });
  const open = server({ outcome: { ok: false, text: "It is not known.", isOpen: true } });
  equal((await call(open.change, request)).status, GRPC_STATUS.UNAVAILABLE);
});

test("requests that name no change are refused before the server is asked", async () => {
  const { change, asked } = server({});
  const requests = [new Uint8Array(), changeRequest({ case: "remove", value: 0n }), changeRequest({ case: "promote", value: 2n ** 60n })];
  for (const request of requests) {
    const answer = await call(change, request);
    equal(answer.status, GRPC_STATUS.INVALID_ARGUMENT);
    match(answer.text, /promote, remove or move_tie_break with a ReplicaId above 0/);
  }
  equal((await call(change, Uint8Array.of(0xff, 0xff))).status, GRPC_STATUS.INVALID_ARGUMENT);
  deepEqual(asked, []);
});

test("a request that is meant for another cluster, or for members of the past, changes nothing", async () => {
  const cases: ReadonlyArray<readonly [target: ChangeRequest["target"], status: number, text: RegExp]> = [
    [{ ...TARGET, epoch: 5n }, GRPC_STATUS.OK, /^$/], // this server lags, and the coordinator decides
    [{ ...TARGET, epoch: 3n }, GRPC_STATUS.FAILED_PRECONDITION, /this is configuration 4, and the request was made for 3/],
    [{ ...TARGET, clusterId: "00000000000000c2" }, GRPC_STATUS.FAILED_PRECONDITION, /belongs to the cluster 00000000000000c1, not to/],
    [{ epoch: 4n }, GRPC_STATUS.INVALID_ARGUMENT, /names no target/],
  ];
  for (const [target, status, text] of cases) {
    const { change, handover, asked, elected } = server({});
    const requests = [
      await call(change, changeRequest({ case: "remove", value: 2n }, target)),
      await call(handover, toBinary(HandoverRequestSchema, create(HandoverRequestSchema, { successor: B, ...(target && { target }) }))),
    ];
    for (const answer of requests) {
      deepEqual([answer.status, text.test(answer.text)], [status, true], answer.text);
    }
    equal(asked.length + elected.length, status === GRPC_STATUS.OK ? 2 : 0);
  }
});

test("handover: to whom, and to whom not", async () => {
  const cases: ReadonlyArray<readonly [successor: string, status: number, text: RegExp]> = [
    [B, GRPC_STATUS.OK, /^$/],
    ["", GRPC_STATUS.OK, /^$/],
    [A, GRPC_STATUS.OK, /^$/],
    [C, GRPC_STATUS.FAILED_PRECONDITION, /9002 does not answer: choose another, or bring it back first/],
    [D, GRPC_STATUS.FAILED_PRECONDITION, /9003 does not vote, and only a voter can coordinate: promote it first/],
    ["127.0.0.1:1", GRPC_STATUS.INVALID_ARGUMENT, /127.0.0.1:1 is not a server of this cluster; its voters are 127.0.0.1:9000, /],
  ];
  for (const [successor, status, text] of cases) {
    const { handover, elected } = server({});
    const answer = await call(handover, handoverRequest(successor));
    deepEqual([answer.status, text.test(answer.text)], [status, true], `${successor}: ${answer.text}`);
    deepEqual(elected, status === GRPC_STATUS.OK && successor !== A ? [B] : [], "C does not answer, so B is the other voter");
    if (status === GRPC_STATUS.OK) {
      equal(fromBinary(HandoverResponseSchema, answer.message).coordinator, successor === "" ? B : successor);
    }
  }
  const alone = server({ voters: [A] });
  match((await call(alone.handover, handoverRequest(""))).text, /No other voter answers/);
  equal((await call(alone.handover, Uint8Array.of(0xff, 0xff))).status, GRPC_STATUS.INVALID_ARGUMENT);
});
