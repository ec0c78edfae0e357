/**
 * A wiped voter and its replacement. Any voter loses its disk, which has one of only two copies of the last write. The dialogue
 * in which the new disk joins and gets a vote stops at any message. Then the cluster is cut in two in any way, and both sides try to go on.
 */
import { Violation } from "../observer.ts";
import { type Policies, type Schedule, serverNames } from "./schedule.ts";

export type WipeBounds = { readonly voters: number; readonly policies: Policies };

export function wipes(schedule: Schedule, bounds: WipeBounds): void {
  const { choose, cluster, judge } = schedule;
  const names = serverNames(bounds.voters);
  const victim = choose.one(names);
  const coordinator = choose.one(["n1", "n2"]);
  const others = names.filter((name) => name !== coordinator);
  schedule.run(`cluster ${names.join(" ")} remove-after=200 stable=50`);
  schedule.choosePolicies(names, bounds.policies);
  const missed = victim === coordinator ? others.slice(1) : others.filter((name) => name !== victim);
  schedule.run(`coordinator ${coordinator}`, "lose inform", ...missed.map((name) => `lose propose to ${name}`));
  schedule.write(coordinator);
  judge.note("the lost disk held a decided write that others lack", missed.length > 0 && cluster.history.decided.length > 0);
  const { quorum } = cluster.server(victim).options;
  schedule.crash(victim);
  schedule.suspect(schedule.running(), [victim]);
  schedule.run("pass", `wipe ${victim}`, `policy ${victim} quorum=${quorum}`);
  if (!judge.hasQuorumLeft()) {
    standStill(schedule, victim);
    return;
  }
  const isReplaced = (): boolean => judge.voters().length === names.length && judge.configuration.voters.length === names.length;
  schedule.run("hold all", `start ${victim}`);
  schedule.stopAtAnyMessage(isReplaced);
  schedule.splitAndWrite();
  schedule.recover(isReplaced);
  judge.note("the coordinator is replaced", victim === coordinator);
}

/** The disks that are left are no quorum, and the new one must not make them one. */
function standStill(schedule: Schedule, victim: string): void {
  const { decided } = schedule.cluster.history;
  const before = decided.length;
  schedule.run(`start ${victim}`, "tick 3s");
  if (decided.length > before) {
    throw new Violation("30", `slot ${decided.length} is decided without a quorum`);
  }
  schedule.judge.note("no quorum is left");
}
