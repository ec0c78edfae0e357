import { LIMITS, type ServerConfig } from "../../../server/config.js";
import { SILENT_LOGGER } from "../../../server/logger.js";
import type { Server } from "../../../server/server.js";
import { Audit } from "../audit.js";
import { Passwords } from "../passwords.js";
import { startUsers, type Users, type UsersOptions } from "../users.js";

/** The users of a simulated server, with quick hashes. Its tokens age only when a test calls `logins.clock.tick`. */
export function usersOf(server: Server, config: Partial<ServerConfig> = {}, parts: Partial<UsersOptions> = {}): Users {
  return startUsers({
    server,
    config: { tokenTtlMs: LIMITS.tokenTtlMs.max, requestTimeoutMs: LIMITS.requestTimeoutMs.default, ...config } as ServerConfig,
    passwords: new Passwords(LIMITS.bcryptCost.min),
    audit: new Audit({ append: null, server: "", wantsWrites: false, log: SILENT_LOGGER }),
    jwt: null,
    appliedBefore: 0,
    ...parts,
  });
}
