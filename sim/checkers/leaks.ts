/** When all clients have left, every budget, queue and pin of a healthy server must return to zero. */
import type { Cluster } from "../cluster/cluster.ts";
import type { Machine } from "../cluster/machine.ts";
import { MICROS_A_MILLI } from "../engine/engine.ts";
import { Violation } from "../observer.ts";

/** Shorter than the time after which a server cuts off a stalled answer or backup, which would hide that it was forgotten. */
const RETURN_MS = 20_000;
const POLL_MS = 37;

/** Cancels all calls. Servers also write and take snapshots by themselves, so each has to be seen idle only once. */
export async function demandNoLeak(cluster: Cluster, servers: readonly number[], slowMs: number): Promise<void> {
  const { engine, monitor, tally } = cluster;
  let busy = servers.map((index) => cluster.machine(index));
  for (let waitedMs = 0; busy.length > 0 && waitedMs < RETURN_MS + slowMs; waitedMs += POLL_MS) {
    for (const { port } of cluster.machines) {
      port?.cancelAll();
    }
    await cluster.run(engine.now + POLL_MS * MICROS_A_MILLI);
    busy = busy.filter((machine) => inUse(machine).length > 0);
  }
  const [leaking] = busy;
  if (leaking === undefined) {
    tally.add("nothing left in use");
  } else {
    monitor.fail(new Violation("leak", `all clients have left, and n${leaking.index + 1} still counts ${inUse(leaking).join(", ")}`));
  }
}

function inUse({ server, port, ownListeners }: Machine): readonly string[] {
  return Object.entries({ ...server?.inUse(), ...port?.services.gate.inUse() })
    .filter(([name, count]) => count !== (name === "rightsListeners" ? ownListeners : 0))
    .map(([name, count]) => `${name} ${count}`);
}
