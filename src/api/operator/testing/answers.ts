/** Status answers of servers, for tests: all is well unless a test says otherwise. */
import { create, type MessageInitShape } from "@bufbuild/protobuf";
import { StatusResponseSchema } from "../../gen/admin_pb.ts";
import type { Refusal, ServerRow } from "../gather.ts";

export type Init = MessageInitShape<typeof StatusResponseSchema>;

export function paxos(id: number): string {
  return `10.0.0.${id}:9000`;
}

/** Server `id` of three, as all see it while all is well; `changes` make it otherwise. */
export function answer(id: number, changes: Init = {}): Init {
  return {
    version: "1.0.0",
    clientAddress: `10.0.0.${id}:8000`,
    paxosAddress: paxos(id),
    replicaId: BigInt(id),
    clusterId: "c1",
    role: id === 2 ? "coordinator" : "replica",
    ballot: "3.2",
    coordinator: paxos(2),
    decidedSlot: 120n,
    appliedSlot: 120n,
    live: [paxos(1), paxos(2), paxos(3)],
    voters: [1, 2, 3].map((voter) => ({ replicaId: BigInt(voter), paxosAddress: paxos(voter), live: true })),
    members: [1, 2, 3].map((member) => ({
      replicaId: BigInt(member),
      paxosAddress: paxos(member),
      clientAddress: `10.0.0.${member}:8000`,
    })),
    diskBytes: 3n * 1024n * 1024n,
    memoryBytes: 64n * 1024n * 1024n,
    uptimeMs: 61_000n,
    stateHash: "00ff",
    ...changes,
  };
}

export function row(id: number, changes: Init = {}): ServerRow {
  const status = create(StatusResponseSchema, answer(id, changes));
  return { endpoint: `10.0.0.${id}:8000`, paxosAddress: paxos(id), replicaId: id, status, error: undefined };
}

/** A server whose machine refuses the connection. */
export function silent(id: number): ServerRow {
  return { ...paused(id), failure: new Error("no connection", { cause: { code: "ECONNREFUSED" } }) };
}

/** A server of which only its silence is known. */
export function paused(id: number): ServerRow {
  return { endpoint: `10.0.0.${id}:8000`, paxosAddress: paxos(id), replicaId: id, status: undefined, error: "no connection" };
}

export function refusing(id: number, refusal: Refusal = "refuses us"): ServerRow {
  return { ...paused(id), status: undefined, error: "another secret", refusal };
}
