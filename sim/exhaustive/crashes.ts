/**
 * A crash at each unsynced record. A voter stands and writes while the disks sync one write at a time, in any order of speed. Before any
 * of these syncs any set of servers crashes, and each keeps any prefix of its unsynced writes. Then any voter stands and writes.
 */
import { type Policies, type Schedule, serverNames } from "./schedule.ts";

export type CrashBounds = {
  readonly voters: number;
  readonly writes: number;
  readonly policies: Policies;
  /** So many of the voters may stand first, from n1 on. */
  readonly candidates: number;
};

export function crashes(schedule: Schedule, bounds: CrashBounds): void {
  const { choose, cluster, judge } = schedule;
  const names = serverNames(bounds.voters);
  const first = choose.one(names.slice(0, bounds.candidates));
  const unsynced = (name: string): number => cluster.server(name).disk.queue.length;
  schedule.run(`cluster ${names.join(" ")}`);
  schedule.choosePolicies(names, bounds.policies);
  schedule.run(...names.map((name) => `hold-disk ${name}`), `elect ${first}`);
  const quickestFirst = choose.order(names);
  let writes = bounds.writes;
  for (;;) {
    for (; writes > 0 && schedule.coordinators().length > 0; writes--) {
      schedule.write(first);
    }
    const next = quickestFirst.find((name) => unsynced(name) > 0);
    if (next === undefined || !choose.either()) {
      break;
    }
    schedule.run(`sync ${next} 1`);
  }
  const crashed = choose.some(names);
  for (const name of crashed) {
    const kept = choose.one(Array.from({ length: unsynced(name) + 1 }, (_, count) => count));
    judge.note("an unsynced record survives", kept > 0);
    judge.note("an unsynced record is lost", kept < unsynced(name));
    judge.note(
      "a coordinator loses its copy of a decided write",
      name === first && kept < unsynced(name) && cluster.history.decided.length > 0,
    );
    schedule.crash(name, kept);
  }
  judge.note("all servers crash", crashed.length === names.length);
  schedule.run(...names.map((name) => (crashed.includes(name) ? `start ${name}` : `free-disk ${name}`)));
  schedule.run(`elect ${choose.one(names)}`);
  schedule.recover();
}
