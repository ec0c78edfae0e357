/**
 * Reads around a change of coordinator. Only the coordinator knows that its last write is decided. A read at any server stops at any
 * message, and its server may restart. The cluster is cut in two in any way, and any server of the far side stands. Every server reads
 * before and after the next writes, and then the held messages arrive.
 */
import { type Policies, type Schedule, serverNames } from "./schedule.ts";

export type ReadBounds = {
  readonly voters: number;
  readonly policies: Policies;
};

export function reads(schedule: Schedule, bounds: ReadBounds): void {
  const { choose, cluster, judge } = schedule;
  const names = serverNames(bounds.voters);
  const old = choose.one(["n1", "n2"]);
  const reader = choose.one(names);
  const readEverywhere = (): void => {
    for (const name of names) {
      schedule.read(name);
    }
  };
  schedule.run(`cluster ${names.join(" ")}`);
  schedule.choosePolicies(names, bounds.policies);
  schedule.run("coordinator n1", ...(old === "n1" ? [] : [`handover n1 ${old}`]), "lose inform");
  schedule.write(old);
  schedule.run("hold all");
  schedule.read(reader);
  schedule.stopAtAnyMessage(() => true, []);
  if (reader !== old && choose.either()) {
    judge.note(
      "a reply outlives its reader",
      cluster.held.some(({ message }) => message.kind === "readIndexReply"),
    );
    schedule.restart(reader);
  }
  const [, far] = schedule.partition(names, old);
  schedule.run("hold accepted");
  if (far.length > 0) {
    schedule.suspect(far, [old]);
    schedule.run(`elect ${choose.one(far)}`);
  }
  const [successor] = schedule.coordinators().filter((name) => name !== old);
  if (successor !== undefined) {
    for (const name of far) {
      schedule.read(name);
    }
    judge.note("a read waits for the slots of phase 1", (judge.openReads.get(successor) ?? 0) > 0);
  }
  schedule.run("pass", ...(cluster.held.some(({ message }) => message.kind === "accepted") ? ["deliver accepted"] : []));
  const before = cluster.history.decided.length;
  schedule.write(successor ?? old);
  schedule.suspect([successor ?? old], successor === undefined ? far : names.filter((name) => !far.includes(name)));
  judge.note("a deposed coordinator is asked after a newer write", successor !== undefined && cluster.history.decided.length > before);
  readEverywhere();
  schedule.recover();
}
