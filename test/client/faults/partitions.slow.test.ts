/** Watches, locks and writes keep their guarantees while the network drops the packets of the client's server. See outage.ts. */
import { test } from "node:test";
import { CutNetwork } from "../../support/cut-network.js";
import { networkTest } from "../../support/own-network.js";
import { KINDS, type Kind, lacks, withServers } from "../stores.js";
import { type Fault, surviveOutage, THREE } from "./outage.js";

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
