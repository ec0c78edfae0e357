/**
 * Competing ballots among fixed voters. For each ballot: any candidate, any set of voters that its Prepare reaches, and any set that its
 * Proposes reach at once. The other Proposes arrive during the next ballot. The candidate gives those voters up, so a tie-break may decide.
 */
import { Violation } from "../observer.ts";
import { type Policies, type Schedule, serverNames } from "./schedule.ts";

export type BallotBounds = {
  readonly voters: number;
  readonly ballots: number;
  /** So many of the voters may stand, from n1 on. */
  readonly candidates: number;
  readonly policies: Policies;
};

export function ballots(schedule: Schedule, bounds: BallotBounds): void {
  const { choose, cluster } = schedule;
  const names = serverNames(bounds.voters);
  const candidates = Array.from({ length: bounds.ballots }, () => choose.one(names.slice(0, bounds.candidates)));
  schedule.run(`cluster ${names.join(" ")}`);
  schedule.choosePolicies([...new Set(candidates)], bounds.policies); // nobody else counts a quorum
  for (const [i, candidate] of candidates.entries()) {
    const others = names.filter((name) => name !== candidate);
    // To keep the tree small, the first Prepare reaches all voters, and the last Proposes all that promised.
    const prepared = i === 0 ? others : choose.some(others);
    const earlier = [...cluster.held];
    makeWay(schedule, candidate, prepared, candidates.slice(0, i));
    schedule.run(
      "lose inform",
      "hold propose",
      ...others.filter((name) => !prepared.includes(name)).map((name) => `lose prepare to ${name}`),
    );
    // The first attempt may only learn of the higher ballot of an earlier candidate.
    schedule.run(`elect ${candidate}`, `elect ${candidate}`);
    if (schedule.coordinators().includes(candidate)) {
      propose(schedule, candidate, i === candidates.length - 1 ? prepared : choose.some(others));
    } else if (2 * (1 + prepared.length) > names.length) {
      throw new Violation("liveness", `${candidate} is not elected by a majority`);
    } else {
      schedule.judge.note("a candidate finds no quorum");
    }
    const late = cluster.held.filter((flight) => earlier.includes(flight)).length;
    schedule.run(...(late > 0 ? [`deliver all oldest=${late}`] : []), "pass");
  }
  schedule.deliverHeld();
}

/** Ends the grants to earlier candidates. An earlier coordinator that the Prepare is not to reach goes on believing in its ballot. */
function makeWay(schedule: Schedule, candidate: string, prepared: readonly string[], earlier: readonly string[]): void {
  for (const name of new Set(earlier)) {
    if (name === candidate || (prepared.includes(name) && schedule.coordinators().includes(name))) {
      schedule.restart(name);
    }
  }
  // A restart may have given an earlier candidate the promise that it lacked.
  for (const name of schedule.coordinators().filter((one) => prepared.includes(one))) {
    schedule.restart(name);
  }
  schedule.run(...schedule.coordinators().map((name) => `lose ping to ${name}`));
  for (const name of [candidate, ...prepared]) {
    schedule.suspect(
      [name],
      [...new Set(earlier)].filter((other) => other !== name),
    );
  }
}

function propose(schedule: Schedule, coordinator: string, reached: readonly string[]): void {
  const { held } = schedule.cluster;
  schedule.judge.note("two servers coordinate", schedule.coordinators().length > 1);
  schedule.write(coordinator);
  for (const name of reached.filter((to) => held.some((flight) => flight.from === coordinator && flight.to === to))) {
    schedule.run(`deliver propose from ${coordinator} to ${name}`);
  }
  schedule.suspect(
    [coordinator],
    schedule.running().filter((name) => name !== coordinator && !reached.includes(name)),
  );
}
