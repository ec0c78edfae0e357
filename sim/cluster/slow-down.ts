/** Makes disks, links and processes slow for the rest of a run. Unlike a fault, this is never healed. */
import { unreachable } from "../../src/base/assert.ts";
import { nextInt, type Prng } from "../../src/base/prng.ts";
import { MICROS_A_MILLI } from "../engine/engine.ts";
import { describeSlowness } from "../narrate/words.ts";
import type { Link } from "../network/link.ts";
import type { Slowness } from "../scenario/scenario.ts";
import type { Cluster } from "./cluster.ts";
import type { Machine } from "./machine.ts";

/** A starved process runs for this share of the time that it is paused. */
const RUNNING_SHARE = 0.1;

/** Schedules one kind of slowness. */
export function slowDown(cluster: Cluster, slowness: Slowness, prng: Prng): void {
  const { engine, monitor, tally } = cluster;
  const { at, kind, servers } = slowness;
  engine.schedule(at * MICROS_A_MILLI, () => {
    tally.add(`slow for good: ${kind}`);
    monitor.tell((observer) => observer.operated?.(engine.now, `from now on ${describeSlowness(slowness)}`));
    for (const server of servers) {
      slowOne(cluster, cluster.machine(server), slowness, prng);
    }
  });
}

function slowOne(cluster: Cluster, machine: Machine, { kind, ms, dipMs }: Slowness, prng: Prng): void {
  const micros = ms * MICROS_A_MILLI;
  switch (kind) {
    case "sync":
      machine.disk.syncMicros = micros;
      return;
    case "link":
    case "thin":
      for (const { index } of cluster.machines) {
        for (const link of [cluster.network.link(machine.index, index), cluster.network.link(index, machine.index)]) {
          if (dipMs === undefined) {
            Object.assign(link, kind === "link" ? { lagMicros: micros } : { bytesASecond: 1e8 / ms });
          } else {
            dipAgainAndAgain(cluster, link, 1e8 / ms, dipMs * MICROS_A_MILLI);
          }
        }
      }
      return;
    case "pause":
      starve(cluster, machine, micros, prng);
      return;
    default:
      unreachable(kind);
  }
}

function dipAgainAndAgain(cluster: Cluster, link: Link, bytesASecond: number, micros: number): void {
  link.dip = { bytesASecond, end: cluster.engine.now + micros };
  cluster.engine.after(2 * micros, () => dipAgainAndAgain(cluster, link, bytesASecond, micros));
}

/** Pauses whichever process the machine has, again and again, for half of `micros` to the whole. */
function starve(cluster: Cluster, machine: Machine, micros: number, prng: Prng): void {
  const { engine } = cluster;
  const { host } = machine;
  host?.pause();
  engine.after(nextInt(prng, micros / 2, micros), () => {
    host?.resume();
    engine.after(micros * RUNNING_SHARE, () => starve(cluster, machine, micros, prng));
  });
}
