/** One server of Synod and one of etcd, both new and alone, on this machine. */
import { join } from "node:path";
import { Cluster } from "../support/cluster.js";
import { freePorts } from "../support/processes.js";
import { EtcdProcess, LACKS_ETCD } from "./etcd-process.js";

/** Whether an etcd can be started here. */
export const HAS_ETCD = LACKS_ETCD === false;

export type Systems = { readonly cluster: Cluster; readonly ports: readonly [synod: number, etcd: number] };

/** Runs `body` with both. */
export async function withBothSystems(body: (systems: Systems) => Promise<void>): Promise<void> {
  const cluster = await Cluster.create({ size: 1 });
  const [client = 0, peer = 0] = await freePorts(2);
  const dataDir = join(cluster.folder, "etcd");
  const etcd = new EtcdProcess({ index: 0, clientAddress: `127.0.0.1:${client}`, peerAddresses: [`127.0.0.1:${peer}`], dataDir });
  etcd.start();
  try {
    cluster.start();
    await cluster.awaitCoordinator();
    await body({ cluster, ports: [Number(cluster.server(0).clientAddress.split(":")[1]), client] });
    cluster.assertNoCrash();
  } catch (error) {
    cluster.showLogs();
    throw error;
  } finally {
    await etcd.kill();
    await cluster.close();
  }
}
