import type { Server } from "../../core/server/server.ts";
import { LIMITS, type ServerConfig } from "../../core/server/terms/config.ts";
import { SILENT_LOGGER } from "../../core/server/terms/logger.ts";
import { secretOf } from "../../grpc/tls/secret.ts";
import { NodeClock } from "../../main/adapters/node-clock.ts";
import { NodeCrypto } from "../../main/adapters/node-crypto.ts";
import { NodeRandom } from "../../main/adapters/node-random.ts";
import { Audit } from "../rpc/audit/audit.ts";
import { Passwords } from "../rpc/auth/passwords.ts";
import { startUsers, type Users, type UsersOptions } from "../rpc/auth/users.ts";

export function nodePorts() {
  return { clock: new NodeClock(), random: new NodeRandom(), crypto: new NodeCrypto() };
}

/** The users of a simulated server, with quick hashes. Its tokens age only when a test calls `logins.clock.tick`. */
export function usersOf(server: Server, config: Partial<ServerConfig> = {}, parts: Partial<UsersOptions> = {}): Users {
  const ports = nodePorts();
  return startUsers({
    ...ports,
    server,
    config: { tokenTtlMs: LIMITS.tokenTtlMs.max, requestTimeoutMs: LIMITS.requestTimeoutMs.default, ...config } as ServerConfig,
    passwords: new Passwords({ ...ports, cost: LIMITS.bcryptCost.min }),
    audit: new Audit({ append: null, server: "", wantsWrites: false, log: SILENT_LOGGER, clock: ports.clock }),
    jwt: null,
    secrets: () => [secretOf(new Uint8Array(32))],
    appliedBefore: 0,
    ...parts,
  });
}
