/** Logs each member that joins, leaves, loses its vote or regains it. Only the coordinator does, so that each change is logged once. */
import { type Configuration, rosterEntry } from "../../../paxos/terms/configuration.ts";
import type { ReplicaState } from "../../../paxos/terms/state.ts";
import type { Logger } from "../terms/logger.ts";

export type MemberNewsOptions = {
  readonly log: Logger;
  readonly replica: Pick<ReplicaState, "membership" | "coordinator" | "candidate">;
};

export class MemberNews {
  private readonly options: MemberNewsOptions;
  private known: Configuration | null = null;

  constructor(options: MemberNewsOptions) {
    this.options = options;
  }

  tick(): void {
    const { log, replica } = this.options;
    const { noted } = replica.membership;
    if (noted === this.known || replica.candidate !== null) {
      return; // each change starts a new ballot: wait until its coordinator is known
    }
    const before = this.known;
    this.known = noted;
    if (before !== null && noted !== null && replica.coordinator !== null) {
      for (const text of changesBetween(before, noted)) {
        log.log("info", "members", text);
      }
    }
  }
}

/** A sentence for each member to which something happened. */
export function changesBetween(before: Configuration, after: Configuration): readonly string[] {
  const isIn = (configuration: Configuration, replica: number): boolean =>
    configuration.roster.some((member) => member.replica === replica);
  const added = after.roster.filter(({ replica, diskId }) => rosterEntry(before, replica)?.diskId !== diskId);
  const left = before.roster.filter(({ replica }) => !isIn(after, replica));
  const suspended = before.voters.filter((voter) => !after.voters.includes(voter) && isIn(after, voter));
  const promoted = after.voters.filter((voter) => !before.voters.includes(voter));
  return [
    ...added.map(({ replica, address, diskId }) => `Server ${replica} ${diskId === null ? "is expected" : "joined"} at ${address}.`),
    ...left.map(({ replica }) => `Server ${replica} was removed.`),
    ...suspended.map((voter) => `Server ${voter} lost its vote until it is back and keeps up.`),
    ...promoted.map((voter) => `Server ${voter} votes now.`),
  ];
}
