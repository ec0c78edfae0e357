// Only in a full run.
/** Watches, locks and writes keep their guarantees while the network drops the packets of the client's server. See outage.ts. */
import { test } from "node:test";
import { CutNetwork } from "../../../support/cut-network.ts";
import { networkTest } from "../../../support/own-network.ts";
import { KINDS, type Kind, lacks, withServers } from "../../../support/stores.ts";
import { useDefaultTimeouts } from "../../../support/timeouts.ts";
import { eventually, patient, program } from "./cast.ts";
import { type Fault, surviveOutage, THREE } from "./outage.ts";

useDefaultTimeouts();

function survivePartitions(kind: Kind): Promise<void> {
  return withServers(kind, { ...THREE, network: new CutNetwork(THREE.size) }, async (servers) => {
    const cutFrom = (whom: "peers" | "everybody"): Fault => ({
      begin: (index) => servers.isolate(index, whom),
      end: (index) => servers.rejoin(index),
    });
    await surviveOutage(servers, "follower", cutFrom("everybody"));
    await surviveOutage(servers, "leader", cutFrom("peers"));
  });
}

for (const kind of KINDS) {
  const title = `on ${kind}, the client's server is cut off from everybody, and then only from its peers`;
  await (lacks(kind) ? test(title, { skip: lacks(kind) }) : networkTest(import.meta.url, title, 300_000, () => survivePartitions(kind)));
}

await networkTest(import.meta.url, "a process ends while its background dials addresses that drop all packets", 300_000, () => {
  const network = new CutNetwork(1);
  return withServers("Synod", { network }, async (servers) => {
    const endpoints = [servers.endpoint(0), `${network.addressOf(0)}:1`, `${network.addressOf(0)}:2`].join();
    const body = `
      const clients = [1300, 1700, 2300, 2900].map((silenceMs) => connect("${endpoints}", { silenceMs, timeoutMs: 60000 }));
      const maps = await Promise.all(clients.map((client) => client.live()));
      await db.put("begun", "", { signal: AbortSignal.timeout(20000) }).catch(() => {});
      while (maps.some((map) => map.isCurrent)) await new Promise((resolve) => setTimeout(resolve, 50));`;
    await using other = patient(servers.endpoints);
    const cut = eventually("the program", async () => (await other.count()) > 0).then(() => network.cutOwnWay(0));
    await Promise.all([program(endpoints, body), cut]);
  });
});
