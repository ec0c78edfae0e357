/** The declared calls of both ports, for tests that go through all of them. */
import { TestCluster } from "../../../sim/testing/test-cluster.ts";
import type { ServerConfig } from "../../core/server/terms/config.ts";
import { randomOf } from "../../core/server/testing/random-of.ts";
import type { Rpc } from "../rpc/rpc.ts";
import { clientRpcs, paxosRpcs, type ServicesOptions } from "../services.ts";
import { usersOf } from "./users-of.ts";

export async function declaredCalls(
  settings: Partial<ServerConfig> = {},
): Promise<{ readonly client: readonly Rpc[]; readonly paxos: readonly Rpc[] }> {
  const server = (await TestCluster.started(1)).server(0);
  const config = { paxosAddress: "127.0.0.1:9000", grantMs: 600, ...settings } as ServerConfig;
  const options: ServicesOptions = {
    server,
    config,
    users: usersOf(server, config),
    random: randomOf(() => 1n),
    memoryBytes: () => 0,
    call: () => Promise.reject(new Error("no call is made")),
    trial: null,
  };
  return { client: clientRpcs(options), paxos: paxosRpcs(options, { exchange: () => {}, doubt: () => null }) };
}
