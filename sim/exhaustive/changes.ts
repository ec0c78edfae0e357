/**
 * A change of the voters behind open slots. While writes are undecided, an operator removes a voter, adds one, or moves the tie-break.
 * The dialogue stops at any message, up to the last SettleAck. Then the cluster is cut in two in any way, and both sides try to go on.
 */
import { replicaId } from "../../src/paxos/terms/ids.ts";
import { type Policies, type Schedule, serverNames } from "./schedule.ts";

export type ChangeBounds = {
  /** Before the change. */
  readonly voters: number;
  /** Writes that are undecided when the change is proposed. */
  readonly open: number;
  readonly policies: Policies;
  /** So many of the voters may coordinate, from n1 on. */
  readonly candidates: number;
};

const VOTERS_MAX = 4;

export function changes(schedule: Schedule, bounds: ChangeBounds): void {
  const { choose, cluster, judge } = schedule;
  const voters = serverNames(bounds.voters);
  const observer = `n${bounds.voters + 1}`;
  const coordinator = choose.one(voters.slice(0, bounds.candidates));
  // Voters that neither coordinate nor break ties are alike, so one stands for all.
  const removals = voters.slice(0, voters.indexOf(coordinator) + 2).map((name) => `remove ${name}`);
  const change = choose.one([...removals, "moveTieBreak n2", ...(bounds.voters < VOTERS_MAX ? [`promote ${observer}`] : [])]);
  const [kind, member = ""] = change.split(" ");
  schedule.run(`cluster ${voters.join(" ")}`, ...(kind === "promote" ? [`joiner ${observer} join=${coordinator} electable=no`] : []));
  schedule.choosePolicies([...cluster.servers.keys()], bounds.policies);
  schedule.run(`coordinator ${coordinator}`);
  if (kind === "promote") {
    schedule.run(`start ${observer}`, "tick 300ms");
  } else if (kind === "remove") {
    judge.removals.add(replicaId(Number(member.slice(1))));
  }
  const { epoch } = judge.configuration;
  schedule.run("hold all");
  for (let i = 0; i < bounds.open; i++) {
    schedule.write(coordinator);
  }
  schedule.run(`change ${coordinator} ${change}`);
  schedule.write(coordinator); // it must wait for the next ballot
  schedule.stopAtAnyMessage(() => judge.configuration.epoch > epoch);
  schedule.splitAndWrite();
  schedule.recover();
  judge.note(judge.configuration.epoch > epoch ? `${kind} takes effect` : "the change is lost");
}
