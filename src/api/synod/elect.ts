/** The choice of a coordinator by an operator: checks the successor, and asks the server that has to give way. Two calls use it, one on each port. */

import type { Server } from "../../core/server/server.ts";
import type { Metadata } from "../../grpc/terms/metadata.ts";
import { pathOf } from "../../grpc/terms/path.ts";
import { GRPC_STATUS, type GrpcStatus } from "../../grpc/terms/status.ts";
import type { Address } from "../../paxos/terms/ids.ts";
import { MultiPaxos } from "../gen/keyvaluestore_pb.ts";
import { encode } from "../rpc/messages.ts";
import type { ApiError } from "../rpc/terms/synod-errors.ts";

/** How long an election is waited for, unless the client's deadline is nearer. */
export const ELECT_WAIT_MS = 3000;

/** Marks a call that one server forwarded to another. It is never forwarded again. */
export const ASKED_BY_SERVER = "synod-asked-by";

type ReplicaView = ReturnType<Server["replicaStatus"]>;

/** The part of a server that an election uses. */
export type ElectServer = Pick<Server, "address" | "coordinator" | "elect" | "waitForCoordinator"> & {
  replicaStatus(): Pick<ReplicaView, "blocked" | "voters" | "members">;
};

export type ElectOptions = {
  readonly server: ElectServer;
  /** One unary call to another server's Paxos port. */
  readonly call: (
    peer: Address,
    path: string,
    message: Uint8Array,
    metadata: Metadata,
  ) => Promise<{ readonly status: GrpcStatus; readonly statusMessage: string }>;
};

/** Why `successor` cannot coordinate, and what to do; null if it can, as far as this server knows. */
export function successorProblem(
  { voters, members, blocked }: ReturnType<ElectServer["replicaStatus"]>,
  successor: Address,
): ApiError | null {
  const voter = voters.find(({ address }) => address === successor);
  if (voter?.live === true) {
    return null;
  }
  if (voters.length === 0) {
    return { status: GRPC_STATUS.UNAVAILABLE, text: blocked ?? "No server coordinates yet." };
  }
  if (voter !== undefined) {
    return {
      status: GRPC_STATUS.FAILED_PRECONDITION,
      text: `${successor} does not answer: choose another, or bring it back first. Nothing was changed.`,
    };
  }
  const list = voters.map(({ address }) => address).join(", ");
  return members.some(({ address, kind }) => address === successor && kind === "observer")
    ? {
        status: GRPC_STATUS.FAILED_PRECONDITION,
        text: `${successor} does not vote, and only a voter can coordinate: promote it first. The voters are ${list}.`,
      }
    : { status: GRPC_STATUS.INVALID_ARGUMENT, text: `${successor} is not a server of this cluster; its voters are ${list}.` };
}

/**
 * Makes `successor` the coordinator: by handover if there is a coordinator, otherwise by nomination. The call is forwarded at most once, or
 * two servers that each take the other for the coordinator would loop. Resolves to null once `successor` is seen to coordinate.
 */
export async function electCoordinator(
  { server, call }: ElectOptions,
  successor: Address,
  { waitMs, isAskedByServer }: { readonly waitMs: number; readonly isAskedByServer: boolean },
): Promise<ApiError | null> {
  const { coordinator, address: self } = server;
  const ask = coordinator ?? successor;
  if (coordinator !== successor) {
    if (ask === self) {
      server.elect(successor);
    } else if (isAskedByServer) {
      return {
        status: GRPC_STATUS.UNAVAILABLE,
        text: `${self} takes ${ask} for the coordinator; the servers do not agree yet. Ask again.`,
      };
    } else {
      const method = MultiPaxos.method.electCoordinator;
      const reply = await call(ask, pathOf(method), encode(method.input, { coordinator: successor }), [[ASKED_BY_SERVER, self]]);
      if (reply.status !== GRPC_STATUS.OK) {
        return { status: reply.status, text: `${ask} was asked to hand over: ${reply.statusMessage}` };
      }
    }
  }
  if (await server.waitForCoordinator(successor, waitMs)) {
    return null;
  }
  const { blocked } = server.replicaStatus();
  const now = `${successor} does not coordinate yet; ${server.coordinator ?? "no server"} does.`;
  return { status: GRPC_STATUS.UNAVAILABLE, text: blocked === null ? now : `${now} ${blocked}` };
}
