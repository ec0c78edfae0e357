/** What happens to the cluster of a long seed once a day: an election or a restart. */
import { nextChance, nextInt, type Prng, splitPrng } from "../../src/base/prng.ts";
import { formatDuration } from "../../src/base/quantities.ts";
import { pick, range } from "../scenario/random.ts";
import { ELECTION_MS } from "./load.ts";
import { DAY, HOUR, MINUTE, TICK_MS } from "./plan.ts";
import type { Stage } from "./stage.ts";

const FIRST_NIGHT_MS = 14 * HOUR;
/** After a short absence a server catches up from the log, and after a long one from a snapshot. */
const ABSENCES_MS = [MINUTE, HOUR, 6 * HOUR];

export function startNights(stage: Stage): void {
  const { api, plan } = stage;
  const prng = splitPrng(stage.prng);
  if (plan.nights === "calm") {
    return;
  }
  api.spawn(async () => {
    for (let night = plan.startMs + FIRST_NIGHT_MS; ; night += DAY) {
      await api.sleep(night + nextInt(prng, 0, HOUR) - stage.now);
      await (plan.nights === "restarts" ? restart(stage, prng) : elect(stage, prng));
    }
  });
}

/** A follower takes over. In some nights it has been cut off just before. */
async function elect(stage: Stage, prng: Prng): Promise<void> {
  const servers = range(stage.plan.servers);
  const followers = servers.filter((index) => index !== stage.coordinator?.index);
  const successor = pick(prng, followers);
  if (stage.plan.servers > 2 && nextChance(prng, 0.25)) {
    const forMs = pick(prng, ABSENCES_MS);
    stage.say(`n${successor + 1} is cut off for ${formatDuration(forMs)}`);
    stage.lose(successor);
    const groups = [[successor], servers.filter((index) => index !== successor)];
    const heal = stage.cluster.network.begin({ kind: "split", at: stage.now, forMs, groups });
    await stage.api.sleep(forMs);
    heal();
    await stage.api.sleep(ELECTION_MS);
    stage.lifeOf(successor).presentSince = stage.now;
  }
  handOver(stage, successor);
}

/** Any server ends and comes back. In some nights it then takes over. */
async function restart(stage: Stage, prng: Prng): Promise<void> {
  const machine = pick(prng, stage.cluster.machines);
  const how = pick(prng, ["stop", "kill", "losePower"] as const);
  // Without a quorum no lease ages, so an outage is short.
  const forMs = stage.plan.servers > 2 ? pick(prng, ABSENCES_MS) : MINUTE;
  stage.say(`n${machine.index + 1} ends by ${how}, for ${formatDuration(forMs)}`);
  stage.lose(machine.index);
  machine[how]();
  await stage.api.sleep(forMs);
  machine.kill();
  machine.start();
  await stage.api.sleep(ELECTION_MS + TICK_MS);
  if (nextChance(prng, 0.5)) {
    handOver(stage, machine.index);
  }
}

function handOver(stage: Stage, successor: number): void {
  const { coordinator, cluster } = stage;
  if (coordinator !== undefined && coordinator.index !== successor) {
    stage.say(`${coordinator.name} hands over to n${successor + 1}`);
    stage.handoverAt = stage.now;
    coordinator.server.elect(cluster.census.addressOf(successor));
  }
}
