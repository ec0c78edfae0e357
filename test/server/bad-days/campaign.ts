/** The bad day `campaign`: both stores get the same rounds of a campaign's plan, without the faults that need Synod's own API. */
import { seedPrng } from "../../../src/base/prng.ts";
import { CutNetwork } from "../../support/cut-network.ts";
import { pause } from "../../support/wait.ts";
import { Nemesis } from "../campaign/nemesis.ts";
import { type Fault, Plan, type Target } from "../campaign/plan.ts";
import type { Day } from "./day.ts";

const SEED = 1;
const ROUNDS = 6;
const SERVERS = 3;

export async function playCampaign(day: Day): Promise<void> {
  const network = new CutNetwork(SERVERS);
  await day.found({ network });
  const plan = new Plan(seedPrng(SEED), { servers: SERVERS, hasNetwork: true, canLose: false, hasUsers: false, smallDisks: [] });
  const nemesis = new Nemesis({ cluster: day.servers.cluster, network, disks: new Map(), users: null, tell: console.error });
  await day.watchThrough(0, async () => {
    for (let played = 0; played < ROUNDS;) {
      const leader = await day.servers.leader();
      const round = plan.nextRound();
      const faults = round.faults.flatMap(({ afterMs, fault }) => aimed(fault, leader).map((one) => ({ afterMs, fault: one })));
      if (faults.length > 0) {
        await nemesis.rage({ ...round, needsWhole: false, faults });
        await pause(round.calmMs);
        played++;
      }
    }
    return true;
  });
}

/** Counts the fault's servers from the leader, so that it hits the same roles in both stores. Empty if etcd cannot take it. */
function aimed(fault: Fault, leader: number): readonly Fault[] {
  const at = (target: Target): number => (target === "coordinator" ? leader : (leader + target) % SERVERS);
  switch (fault.kind) {
    case "kill-all":
      return [fault];
    case "kill":
    case "pause":
    case "isolate":
    case "slow":
      return [{ ...fault, target: at(fault.target) }];
    case "pause-majority":
      return [{ ...fault, first: at(fault.first) }];
    case "split":
      return [{ ...fault, side: fault.side.map(at) }];
    case "one-way":
      return [{ ...fault, from: at(fault.from), to: fault.to.map(at) }];
    case "partial":
      return [{ ...fault, a: at(fault.a), b: at(fault.b) }];
    default:
      return [];
  }
}
