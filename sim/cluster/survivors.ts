/**
 * Chooses the servers that the healing leaves behind. The scenario's list is drawn before the voters are known, so it is adjusted to keep
 * or to break the quorum, as intended. Servers with damaged disks are always left behind.
 */
import type { Prng } from "../../src/base/prng.ts";
import { pick } from "../scenario/random.ts";
import type { Scenario } from "../scenario/scenario.ts";
import { isWhole, LEFT_DEAD } from "./census.ts";
import type { Cluster } from "./cluster.ts";
import type { Machine } from "./machine.ts";

const FOREVER_MS = 1e9;
const WIDE_WINDOW = 16;

/** served: the remaining intact disks are a quorum. blocked: the remaining servers are not a quorum. open: it depends on damaged disks. */
export type Outlook = { readonly kind: "served" | "blocked" | "open"; readonly left: readonly number[] };

/** Chooses by the newest configuration and those that may follow it. */
export function chooseLeft({ census, machines }: Cluster, { core, left: wish, held }: Scenario): Outlook {
  if (held.length > 0) {
    return { kind: "served", left: wish };
  }
  const usable = wish.filter((index) => machines[index]?.unusable === null);
  return core.length === 0 && wish.length > 0 ? blockedWithout(usable) : servedWithout(usable);

  function blockedWithout(first: readonly number[]): Outlook {
    const left = [...first];
    const runs = (index: number): boolean => machines[index]?.unusable === null && !left.includes(index);
    for (const { index } of machines) {
      if (!census.isSomeQuorum((machine) => runs(machine.index))) {
        break;
      }
      if (runs(index) && census.configurations.some(({ voters }) => voters.includes(census.identityOf(index)))) {
        left.push(index);
      }
    }
    return { kind: "blocked", left };
  }

  function servedWithout(first: readonly number[]): Outlook {
    const damaged = machines.filter(({ disk, unusable }) => disk.damaged && unusable === null).map(({ index }) => index);
    const left = first.filter((index) => !damaged.includes(index));
    const serves = (): boolean => census.isQuorum((machine) => isWhole(machine) && !left.includes(machine.index));
    while (left.length > 0 && !serves()) {
      left.pop();
    }
    if (serves()) {
      return { kind: "served", left: [...left, ...damaged] };
    }
    const mayServe = census.isSomeQuorum(({ unusable }) => unusable === null);
    return { kind: mayServe ? "open" : "blocked", left };
  }
}

/**
 * The fate of a server that is left behind. A hung or starved one is still heard, but must lose its vote. A failing one may keep it,
 * because it follows the log (PROTOCOL §4.1).
 */
type Fate = "dead" | "cut off" | "hung" | "starved" | "failing";
const FATES: readonly Fate[] = ["dead", "dead", "dead", "cut off", "hung", "starved", "failing"];

/** Leaves the servers behind for good. Returns whether one is still heard, in which case only writes can show that it is useless. */
export function leaveBehind(cluster: Cluster, { kind, left }: Outlook, { settings, isLeftDead }: Scenario, prng: Prng): boolean {
  // With a narrow window a hung voter looks merely slow, and keeps its vote.
  const fates = FATES.filter((fate) => fate !== "hung" || settings.windowSlots >= WIDE_WINDOW);
  let isHeard = false;
  for (const machine of cluster.machines) {
    if (left.includes(machine.index) && machine.unusable === null) {
      const drawn = pick(prng, fates);
      const fate = kind === "served" && isLeftDead !== true ? drawn : "dead";
      cluster.tally.add(`left behind ${fate}`);
      applyFate(cluster, machine, fate);
      isHeard ||= fate !== "dead" && fate !== "cut off";
    }
  }
  return isHeard;
}

/** Makes one server useless for the rest of the run. */
export function applyFate({ machines, network }: Cluster, machine: Machine, fate: Fate): void {
  switch (fate) {
    case "dead":
      machine.kill();
      machine.unusable = LEFT_DEAD; // also cancels a scheduled restart
      return;
    case "cut off": {
      const others = machines.map(({ index }) => index).filter((index) => index !== machine.index);
      network.begin({ kind: "split", at: 0, forMs: FOREVER_MS, groups: [[machine.index], others] });
      machine.start();
      return;
    }
    case "hung":
      machine.start(); // if it was down, this start never completes
      machine.isHung = true;
      machine.disk.begin({ kind: "stall", at: 0, forMs: FOREVER_MS, server: machine.index });
      return;
    case "starved":
      machine.isStarved = true;
      machine.start();
      return;
    case "failing":
      machine.kill();
      machine.isFailing = true;
      machine.start();
      return;
  }
}
