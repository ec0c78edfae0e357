/** The rows of `npm run check -- bad-days`. Every store goes through the same steps, while one client writes all day. */

import { CutNetwork } from "../../support/cut-network.ts";
import { Links } from "../../support/links/links.ts";
import { relayStreams } from "../../support/links/stream-relay.ts";
import { runProgram } from "../../support/processes.ts";
import { pause } from "../../support/wait.ts";
import { SmallDisk } from "../campaign/disks.ts";
import { playCampaign } from "./campaign.ts";
import type { Day } from "./day.ts";
import { delayDisk, flood, NameServer, slowLinks, throttle } from "./faults.ts";
import { playOrdinaryDay } from "./ordinary-day.ts";

/** Longer than a shrinking quorum takes to drop a dead voter. */
const LONG_MS = 12_000;
/** How long a store is watched after it has recovered, and under a fault that lasts. */
const AFTER_MS = 5000;
const DURING_MS = 20_000;
const DISK_MS = 3000;
/** The first is below every timeout, and each is at most about half as long again: a timeout that adapts to them keeps growing. */
const STALLS_MS = [400, 500, 700, 1000, 1500, 2300, 3500];
/** Patient calls begin these times after the loss of the quorum. Go's client uses up its retries in 5 s if it is refused at once. */
const PATIENT_AFTER_MS = [3000, 7000];
const OUTAGE_MS = 15_000;

export type BadDay = {
  readonly name: string;
  /** Whether it needs network and mount namespaces of its own, the right to trace the servers, or etcd's own client. */
  readonly needs?: "namespaces" | "strace" | "etcdctl";
  /** The servers are named in the order that `Day.found` gives: `leader`, then the followers. */
  readonly steps: (day: Day) => Promise<void>;
};

/** One follower is down for long, and returns when the leader has died. */
async function swapWithLeader(day: Day): Promise<number> {
  const { leader, first } = await day.found();
  await day.kill(first);
  await pause(LONG_MS + 2000);
  await day.kill(leader);
  day.start(first);
  return leader;
}

async function powerCut(day: Day) {
  const roles = await day.found();
  await day.kill(roles.leader, roles.first, roles.second);
  day.start(roles.first, roles.second);
  return roles;
}

/** Each server runs for `runMs` of every `periodMs`, and the servers take turns. */
async function starve(day: Day, runMs: number, periodMs: number): Promise<void> {
  await day.found();
  using _ = throttle(day.servers.cluster.servers, runMs, periodMs);
  await day.watch(DURING_MS);
}

/** No server fails meanwhile, so every election is needless. */
async function watchFlood(day: Day, load?: Parameters<typeof flood>[2]): Promise<void> {
  const term = await day.servers.term();
  await day.watchThrough(0, () => flood(day.servers.endpoints, DURING_MS, load).then(() => true));
  day.note({ elections: (await day.servers.term()) - term });
}

/** Whether the command succeeds at that server. */
async function askPatiently(day: Day, index: number, afterMs: number, command: readonly string[]): Promise<boolean> {
  await pause(afterMs);
  const flags = [`--endpoints=${day.servers.endpoint(index)}`, "--command-timeout=45s"];
  return (await runProgram(day.contender.etcdctl, [...flags, ...command])).status === 0;
}

export const BAD_DAYS: readonly BadDay[] = [
  {
    name: "leader-killed",
    async steps(day) {
      await day.kill((await day.found()).leader);
      await day.watch(AFTER_MS);
    },
  },
  {
    name: "last-disk-lost",
    async steps(day) {
      const { leader, first, second } = await day.found();
      await day.kill(first);
      await pause(LONG_MS);
      await day.kill(second);
      await pause(10_000);
      await day.wipe(leader);
      day.start(first, second);
      await day.watch(AFTER_MS);
    },
  },
  {
    name: "follower-returns",
    async steps(day) {
      await swapWithLeader(day);
      await day.watch(AFTER_MS);
    },
  },
  {
    name: "leader-wiped",
    async steps(day) {
      const leader = await swapWithLeader(day);
      await day.wipe(leader);
      day.start(leader);
      await day.watch(AFTER_MS);
    },
  },
  {
    name: "stopped-in-turn",
    async steps(day) {
      const { leader, first, second } = await day.found();
      for (const index of [first, second]) {
        await Promise.all([day.servers.stop(index), pause(LONG_MS)]);
      }
      await day.servers.stop(leader);
      day.start(first, second);
      await day.watch(AFTER_MS);
    },
  },
  {
    name: "power-cut",
    async steps(day) {
      await powerCut(day);
      await day.watch(AFTER_MS);
    },
  },
  {
    name: "two-power-cuts",
    async steps(day) {
      const { leader, first, second } = await powerCut(day);
      await day.servers.leader();
      await pause(LONG_MS);
      const follower = (await day.servers.leader()) === first ? second : first;
      await day.kill(first, second);
      day.start(leader, follower);
      await day.watch(AFTER_MS);
    },
  },
  {
    name: "five-servers",
    async steps(day) {
      const { first, second } = await day.found({ size: 5 });
      await day.kill(first, second);
      await pause(18_000);
      const leader = await day.servers.leader();
      await day.kill(leader, day.servers.cluster.others(leader, first, second)[0]?.index ?? leader);
      day.start(first, second);
      await day.watch(AFTER_MS);
    },
  },
  {
    name: "slow-leader-disk",
    needs: "strace",
    async steps(day) {
      const { leader } = await day.found();
      await using _ = await delayDisk([day.servers.cluster.server(leader)], DISK_MS);
      await day.watch(DURING_MS);
    },
  },
  {
    name: "slow-disks",
    needs: "strace",
    async steps(day) {
      await day.found();
      await using _ = await delayDisk(day.servers.cluster.servers, DISK_MS);
      await day.watch(DURING_MS);
    },
  },
  { name: "slow-processors", steps: (day) => starve(day, 4, 100) },
  { name: "stalls", steps: (day) => starve(day, 100, 1000) },
  {
    name: "slow-links",
    async steps(day) {
      const { leader } = await day.found({ advertise: (addresses) => slowLinks(addresses, 300) });
      await pause(AFTER_MS);
      await day.kill(leader);
      await day.watch(DURING_MS);
    },
  },
  {
    name: "dead-name",
    needs: "namespaces",
    async steps(day) {
      const dns = await NameServer.start(day.folder);
      const nameOf = (index: number): string => `member${index}.test`;
      const advertise = async (addresses: readonly string[]) => addresses.map((address, at) => address.replace(/.*:/, `${nameOf(at)}:`));
      const { leader, first } = await day.found({ advertise });
      await day.kill(first);
      dns.ignore(nameOf(first));
      await pause(40_000);
      await day.kill(leader);
      day.start(leader);
      await day.watch(AFTER_MS);
    },
  },
  {
    name: "full-disk",
    needs: "namespaces",
    async steps(day) {
      const disk = new SmallDisk(day.folder, 0, 500 * 2 ** 20);
      await day.found({ size: 1, dataDirOf: () => disk.dataDir });
      await day.writer.putLarge(50, 1_000_000);
      day.writer.readOnly();
      await day.kill(0); // before a snapshot frees segments of the log
      disk.fill();
      await day.watch(1000, async () => {
        let isServing = true;
        for (let restart = 0; restart < 12 && isServing; restart++) {
          await day.kill(0);
          disk.fill();
          day.start(0);
          isServing = await day.awaitAnswer();
        }
      });
    },
  },
  {
    name: "first-member-wiped",
    async steps(day) {
      await day.found({ grows: true });
      await day.wipe(0);
      await day.watch(2 * AFTER_MS, async () => {
        await day.servers.leader(); // before that, etcd too can found a second store, which would excuse Synod's
        day.start(0);
      });
    },
  },
  {
    name: "rolling-replacement",
    async steps(day) {
      const { leader, first, second } = await day.found();
      await day.watchThrough(AFTER_MS, async () => (await day.replace(first)) && (await day.replace(second)) && day.replace(leader));
    },
  },
  {
    name: "large-replacement",
    async steps(day) {
      const { first } = await day.found();
      await day.writer.putLarge(200, 1_000_000);
      await day.watchThrough(AFTER_MS, () => day.replace(first));
    },
  },
  {
    name: "firewalled-start",
    needs: "namespaces",
    async steps(day) {
      const { first } = await day.found({ network: new CutNetwork(3) });
      await day.kill(first);
      day.servers.isolate(first, "peers");
      day.start(first);
      await day.watch(2 * AFTER_MS);
    },
  },
  {
    name: "stalling-leader",
    async steps(day) {
      const { leader } = await day.found();
      await day.watchThrough(AFTER_MS, async () => {
        for (const stallMs of STALLS_MS) {
          day.servers.pause(leader);
          await pause(stallMs);
          day.servers.resume(leader);
          await pause(500);
        }
        day.servers.pause(leader);
        return true;
      });
      await day.kill(leader); // or the last read would wait for it
    },
  },
  {
    name: "overload",
    async steps(day) {
      await day.found();
      await watchFlood(day);
    },
  },
  {
    name: "thin-links",
    async steps(day) {
      const links = new Links(3);
      links.reshape({ roundTripMs: 30, megabits: 10 });
      await day.found({ advertise: (_, servers) => relayStreams(servers, links) });
      await watchFlood(day, { writers: 128, valueBytes: 20_000 });
    },
  },
  {
    name: "patient-client",
    needs: "etcdctl",
    async steps(day) {
      const { leader, first, second } = await day.found();
      await day.kill(leader, first);
      const asked = PATIENT_AFTER_MS.flatMap((afterMs) => [
        askPatiently(day, second, afterMs, ["get", "patient"]),
        askPatiently(day, second, afterMs, ["put", "patient", "yes"]),
      ]);
      await pause(OUTAGE_MS);
      day.start(leader, first);
      await day.watch(1000);
      day.note({ servedPercent: (100 * (await Promise.all(asked)).filter(Boolean).length) / asked.length });
    },
  },
  { name: "ordinary-day", needs: "namespaces", steps: playOrdinaryDay },
  { name: "campaign", needs: "namespaces", steps: playCampaign },
];
