/**
 * `npm run bench -- lease`: when does a lease of 300 s end that nobody renews, if the coordinator is killed every 40 s? Synod and etcd run at
 * the same time, for seven minutes at most. The exit status is 1 if Synod's lease ends early or not at all.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { etcdIfAny, type System, start, synodAt } from "./systems.js";

const TTL_SECONDS = 300;
const KILL_EVERY_SECONDS = 40;
const WATCHED_SECONDS = 410;
const POLL_MS = 500;
const KEY = btoa("leased");

/** Prints the outcome. Returns the seconds from the grant until the key was seen to be gone; null if it stayed. */
async function measure(system: System): Promise<number | null> {
  const servers = await start(system, 3);
  try {
    let reader = 0;
    const from = performance.now();
    const elapsed = (): number => (performance.now() - from) / 1000;
    const { ID } = await servers.ask<{ ID: string }>(reader, "lease/grant", { TTL: TTL_SECONDS });
    await servers.ask(reader, "kv/put", { key: KEY, lease: ID });
    for (let kills = 0; ; await sleep(POLL_MS)) {
      if (elapsed() >= (kills + 1) * KILL_EVERY_SECONDS) {
        const victim = await servers.leader();
        await servers.kill(victim);
        kills++;
        reader = await servers.leader();
        servers.restart(victim);
      }
      const { kvs } = await servers.ask<{ kvs?: unknown }>(reader, "kv/range", { key: KEY, serializable: true });
      if (kvs === undefined || elapsed() >= WATCHED_SECONDS) {
        const seconds = elapsed();
        const { TTL } = await servers.ask<{ TTL: string }>(reader, "lease/timetolive", { ID });
        const outcome = kvs === undefined ? "ended" : `had ${TTL} s left`;
        console.log(`${system.name} ${system.version}: the lease ${outcome} after ${seconds.toFixed(0)} s and ${kills} kills`);
        return kvs === undefined ? seconds : null;
      }
    }
  } finally {
    await servers.close();
  }
}

const [ours] = await Promise.all([synodAt(fileURLToPath(new URL("../..", import.meta.url))), ...etcdIfAny()].map(measure));
process.exitCode = (ours ?? 0) >= TTL_SECONDS ? 0 : 1;
