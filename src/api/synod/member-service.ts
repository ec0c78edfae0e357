/**
 * The calls of synod.Admin that change the members or the coordinator. Only the form of a request is checked here; the coordinator
 * decides whether the change would leave a quorum.
 */

import { parseAddress } from "../../base/address.ts";
import { LEVEL_MAX, LEVEL_MIN } from "../../base/levels.ts";
import type { Server } from "../../core/server/server.ts";
import { GRPC_STATUS } from "../../grpc/terms/status.ts";
import { type Address, address as addressOf, replicaId } from "../../paxos/terms/ids.ts";
import type { MembershipChange } from "../../paxos/terms/message.ts";
import { Admin, type ChangeMembersRequest } from "../gen/admin_pb.ts";
import type { Call } from "../rpc/calls.ts";
import { cold, type Rpc } from "../rpc/rpc.ts";
import { Refusal, refuseIf } from "../rpc/terms/etcd-errors.ts";
import { ELECT_WAIT_MS, type ElectOptions, type ElectServer, electCoordinator, successorProblem } from "./elect.ts";
import { targetProblem } from "./target.ts";

/** A client hears the reason this long before its own deadline, ms. */
const ANSWER_AHEAD_MS = 200;

type ReplicaStatus = ReturnType<ElectServer["replicaStatus"]> & Pick<ReturnType<Server["replicaStatus"]>, "clusterId" | "configuration">;

export type MemberServiceOptions = Omit<ElectOptions, "server"> & {
  readonly server: Omit<ElectServer, "replicaStatus"> & Pick<Server, "change"> & { replicaStatus(): ReplicaStatus };
  /** For calls without a deadline of their own, ms. */
  readonly waitMsMax: number;
};

/** ChangeMembers and Handover. */
export function memberService(options: MemberServiceOptions): readonly Rpc[] {
  const { server, waitMsMax } = options;
  return [
    cold(
      Admin.method.changeMembers,
      { access: "operator", needs: "caught-up", audit: ({ change, address }) => `${change.case} ${change.value} ${address}`.trim() },
      async (request, call) => {
        const change = changeOf(request);
        if (change === null) {
          const text = `The request names no change: expected promote, remove or move_tie_break with a ReplicaId above 0, move with that and an address, or raise_level up to ${LEVEL_MAX}.`;
          throw new Refusal({ status: GRPC_STATUS.INVALID_ARGUMENT, text });
        }
        refuseIf(targetProblem(server.replicaStatus(), request.target));
        const outcome = await server.change(change, waitMs(call, waitMsMax));
        if (!outcome.ok) {
          throw new Refusal({ status: outcome.isOpen ? GRPC_STATUS.UNAVAILABLE : GRPC_STATUS.FAILED_PRECONDITION, text: outcome.text });
        }
        return { slot: BigInt(outcome.slot) };
      },
    ),
    cold(Admin.method.handover, { access: "operator", needs: "caught-up", audit: ({ successor }) => successor }, async (request, call) => {
      const status = server.replicaStatus();
      refuseIf(targetProblem(status, request.target));
      const successor = successorOf(server, request.successor);
      refuseIf(successorProblem(status, successor));
      refuseIf(await electCoordinator(options, successor, { waitMs: waitMs(call, ELECT_WAIT_MS), isAskedByServer: false }));
      return { coordinator: successor };
    }),
  ];
}

function waitMs({ responder, stream }: Call, usualMs: number): number {
  return Math.max(1, Math.min(usualMs, (responder.deadlineMs(stream) ?? usualMs) - ANSWER_AHEAD_MS));
}

function changeOf({ change: { case: kind, value }, address }: ChangeMembersRequest): MembershipChange | null {
  if (kind === undefined || value < 1n || value > BigInt(Number.MAX_SAFE_INTEGER)) {
    return null;
  }
  if (kind === "raiseLevel") {
    return value <= LEVEL_MAX ? { kind, level: Math.max(Number(value), LEVEL_MIN) } : null;
  }
  const replica = replicaId(Number(value));
  if (kind === "move") {
    const parsed = parseAddress(address);
    return "problem" in parsed ? null : { kind, replica, address: addressOf(parsed.canonical) };
  }
  return { kind, replica };
}

/** The named successor or, by default, the most advanced live voter that is not the coordinator. */
function successorOf(server: MemberServiceOptions["server"], named: string): Address {
  if (named !== "") {
    return addressOf(named);
  }
  const { voters, members, blocked } = server.replicaStatus();
  const lagOf = (address: Address): number => members.find((member) => member.address === address && member.kind === "voter")?.lag ?? 0;
  const priorityOf = (address: Address): number => members.findLast((member) => member.address === address)?.priority ?? 0;
  const [best] = voters
    .filter((voter) => voter.live && voter.address !== server.coordinator)
    .sort((a, b) => lagOf(a.address) - lagOf(b.address) || priorityOf(b.address) - priorityOf(a.address));
  if (best !== undefined) {
    return best.address;
  }
  throw new Refusal({
    status: GRPC_STATUS.FAILED_PRECONDITION,
    text: blocked ?? "No other voter answers, so none can take over: bring one back, or add one with `synod member add`.",
  });
}
