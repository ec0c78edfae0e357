import type { Server } from "../../core/server/server.js";
import { LIMITS, type ServerConfig } from "../../core/server/terms/config.js";
import { SILENT_LOGGER } from "../../core/server/terms/logger.js";
import { secretOf } from "../../grpc/tls/secret.js";
import { NodeClock } from "../../main/adapters/node-clock.js";
import { NodeCrypto } from "../../main/adapters/node-crypto.js";
import { NodeRandom } from "../../main/adapters/node-random.js";
import { Audit } from "../rpc/audit/audit.js";
import { Passwords } from "../rpc/auth/passwords.js";
import { startUsers, type Users, type UsersOptions } from "../rpc/auth/users.js";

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
