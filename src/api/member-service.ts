/**
 * The calls of synod.Admin that change the members or the coordinator. Only the form of a request is checked here; the coordinator
 * decides whether the change would leave a quorum.
 */
import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import { LEVEL_MAX, LEVEL_MIN } from "../base/levels.js";
import {
  type ChangeMembersRequest,
  ChangeMembersRequestSchema,
  ChangeMembersResponseSchema,
  HandoverRequestSchema,
  HandoverResponseSchema,
} from "../gen/admin_pb.js";
import type { Responder, UnaryHandler } from "../grpc/service.js";
import { GRPC_STATUS } from "../grpc/status.js";
import { type Address, address as addressOf, replicaId } from "../paxos/terms/ids.js";
import type { MembershipChange } from "../paxos/terms/message.js";
import type { Server } from "../server/server.js";
import { ELECT_WAIT_MS, type ElectOptions, type ElectServer, electCoordinator, successorProblem } from "./elect.js";
import type { ApiError } from "./errors.js";
import { targetProblem } from "./target.js";

/** A client hears the reason this long before its own deadline, ms. */
const ANSWER_AHEAD_MS = 200;

type ReplicaStatus = ReturnType<ElectServer["replicaStatus"]> & Pick<ReturnType<Server["replicaStatus"]>, "clusterId" | "configuration">;

export type MemberServiceOptions = Omit<ElectOptions, "server"> & {
  readonly server: Omit<ElectServer, "replicaStatus"> & Pick<Server, "change"> & { replicaStatus(): ReplicaStatus };
  /** For calls without a deadline of their own, ms. */
  readonly waitMsMax: number;
};

/** ChangeMembers and Handover. */
export function memberHandlers(options: MemberServiceOptions): { change: UnaryHandler; handover: UnaryHandler } {
  const { server, waitMsMax } = options;
  return {
    change: (message, responder, stream) => {
      const request = decoded(ChangeMembersRequestSchema, message);
      const change = request === undefined ? null : changeOf(request.change);
      if (change === null) {
        const text = `The request names no change: expected promote, remove or move_tie_break with a ReplicaId above 0, or raise_level up to ${LEVEL_MAX}.`;
        responder.fail(stream, GRPC_STATUS.INVALID_ARGUMENT, text);
        return;
      }
      const misdirected = targetProblem(server.replicaStatus(), request?.target);
      if (misdirected !== null) {
        fail(responder, stream, misdirected);
        return;
      }
      void server.change(change, waitMs(responder, stream, waitMsMax)).then((outcome) => {
        if (outcome.ok) {
          responder.reply(
            stream,
            toBinary(ChangeMembersResponseSchema, create(ChangeMembersResponseSchema, { slot: BigInt(outcome.slot) })),
          );
        } else {
          responder.fail(stream, outcome.isOpen ? GRPC_STATUS.UNAVAILABLE : GRPC_STATUS.FAILED_PRECONDITION, outcome.text);
        }
      });
    },
    handover: (message, responder, stream) => {
      const request = decoded(HandoverRequestSchema, message);
      const successor = request === undefined ? null : successorOf(server, request.successor);
      if (successor === null) {
        responder.fail(stream, GRPC_STATUS.INVALID_ARGUMENT, "The request is not a valid HandoverRequest.");
        return;
      }
      const status = server.replicaStatus();
      const problem =
        targetProblem(status, request?.target) ?? (typeof successor === "string" ? successorProblem(status, successor) : successor);
      if (problem !== null || typeof successor !== "string") {
        fail(responder, stream, problem);
        return;
      }
      const bounds = { waitMs: waitMs(responder, stream, ELECT_WAIT_MS), isAskedByServer: false };
      void electCoordinator(options, successor, bounds).then((error) => {
        if (error === null) {
          responder.reply(stream, toBinary(HandoverResponseSchema, create(HandoverResponseSchema, { coordinator: successor })));
        } else {
          fail(responder, stream, error);
        }
      });
    },
  };
}

function fail(responder: Responder, stream: number, error: ApiError | null): void {
  if (error !== null) {
    responder.fail(stream, error.status, error.text);
  }
}

function waitMs(responder: Responder, stream: number, usualMs: number): number {
  return Math.max(1, Math.min(usualMs, (responder.deadlineMs(stream) ?? usualMs) - ANSWER_AHEAD_MS));
}

/** The message, or undefined if the bytes cannot be read. */
function decoded<Schema extends typeof ChangeMembersRequestSchema | typeof HandoverRequestSchema>(schema: Schema, message: Uint8Array) {
  try {
    return fromBinary(schema, message);
  } catch {
    return undefined;
  }
}

function changeOf({ case: kind, value }: ChangeMembersRequest["change"]): MembershipChange | null {
  if (kind === undefined || value < 1n || value > BigInt(Number.MAX_SAFE_INTEGER)) {
    return null;
  }
  if (kind === "raiseLevel") {
    return value <= LEVEL_MAX ? { kind, level: Math.max(Number(value), LEVEL_MIN) } : null;
  }
  return { kind, replica: replicaId(Number(value)) };
}

/** The named successor or, by default, the most advanced live voter that is not the coordinator. */
function successorOf(server: MemberServiceOptions["server"], named: string): Address | ApiError {
  if (named !== "") {
    return addressOf(named);
  }
  const { voters, members, blocked } = server.replicaStatus();
  const lagOf = (address: Address): number => members.find((member) => member.address === address && member.kind === "voter")?.lag ?? 0;
  const [best] = voters
    .filter((voter) => voter.live && voter.address !== server.coordinator)
    .sort((a, b) => lagOf(a.address) - lagOf(b.address));
  if (best !== undefined) {
    return best.address;
  }
  return {
    status: GRPC_STATUS.FAILED_PRECONDITION,
    text: blocked ?? "No other voter answers, so none can take over: start one, or add one with `synod member add`.",
  };
}
