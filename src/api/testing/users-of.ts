import { NodeClock } from "../../adapters/node-clock.js";
import { NodeCrypto } from "../../adapters/node-crypto.js";
import { NodeRandom } from "../../adapters/node-random.js";
import { secretOf } from "../../grpc/tls/secret.js";
import { LIMITS, type ServerConfig } from "../../server/config.js";
import { SILENT_LOGGER } from "../../server/logger.js";
import type { Server } from "../../server/server.js";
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
