/** The sentence that tells a client why its request was not answered. It names servers, never internals. */
import type { ReplicaStatus } from "../../../paxos/replica.ts";

/** A server that keeps up lacks no more slots than are in flight, by default. */
const LAG_USUAL_MAX = 64;

/** The obstacle between a request and its answer, as far as this server knows. `applied`: the last slot of its state machine. */
export function whatIsMissing(status: ReplicaStatus, applied: number = status.decided): string {
  if (status.blocked !== null) {
    return status.blocked;
  }
  const lag = status.highestKnownDecided - applied;
  if (lag > LAG_USUAL_MAX) {
    return `This server is ${lag} slots behind the others. If it does not catch up, check its link to them, its disk and its load.`;
  }
  if (status.coordinator === null) {
    const silent = status.voters.filter(({ live }) => !live).map(({ address }) => address);
    return `No server coordinates yet${silent.length > 0 ? `; ${silent.join(", ")} do not answer` : ""}.`;
  }
  if (status.rising !== null) {
    return status.rising;
  }
  return status.role === "coordinator"
    ? "Too few voters have answered this server, which coordinates."
    : `The coordinator ${status.coordinator} has not answered.`;
}
