/**
 * `import { startServer } from "synod"`: real servers inside the caller's process (docs/develop/embedding.md).
 * It must never handle a signal, end the process, read a setting from the environment, or log without being asked.
 */
import { launch, stopAll } from "./launch.ts";
import { optionsOfEach } from "./options.ts";
import { refuseOtherStore } from "./other-store.ts";
import type { ClusterOptions, EmbeddedCluster, EmbeddedServer, ServerOptions } from "./types.ts";

export type * from "./types.ts";

/**
 * Starts one server. Give `dataDir` or `inMemory: true`.
 * Rejects, and holds nothing, if an option is wrong or a port or the data directory cannot be used.
 * @example
 * await using server = await startServer({ inMemory: true });
 * await using db = connect(server.endpoint);
 */
export async function startServer(options: ServerOptions): Promise<EmbeddedServer> {
  refuseOtherStore(options?.dataDir, "startServer");
  const [server] = await launch([{ ...options }]);
  return server as EmbeddedServer;
}

/**
 * Starts `count` servers as one cluster. With `dataDir`, each gets a directory inside it. If one cannot start, none is left running.
 * @example
 * await using cluster = await startCluster(3, { dataDir: "data" });
 * await using db = connect(cluster.endpoints);
 */
export async function startCluster(count: number, options: ClusterOptions): Promise<EmbeddedCluster> {
  refuseOtherStore(options?.dataDir, "startCluster");
  const servers = await launch(optionsOfEach(count, { ...options }));
  const stop = (): Promise<void> => stopAll(servers);
  return { servers, endpoints: servers.map(({ endpoint }) => endpoint), stop, [Symbol.asyncDispose]: stop };
}
