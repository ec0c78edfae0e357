/** All that one server keeps for users besides the replicated state. */
import type { ServerConfig } from "../../server/config.js";
import type { Server } from "../../server/server.js";
import type { Audit } from "./audit.js";
import { auditChanges } from "./audit-changes.js";
import type { Jwt } from "./jwt.js";
import { Logins } from "./logins.js";
import type { Passwords } from "./passwords.js";

export type Users = {
  readonly logins: Logins;
  readonly passwords: Passwords;
  readonly audit: Audit;
  readonly jwt: Jwt | null;
  /** Resolves when the audit log has its last lines, or its disk has taken too long. */
  close(): Promise<void>;
};

export type UsersOptions = Pick<Users, "passwords" | "audit" | "jwt"> & {
  readonly server: Server;
  readonly config: ServerConfig;
  /** The last slot that an earlier run of this server has applied, as far as its log shows. */
  readonly appliedBefore: number;
};

export function startUsers({ server, config, passwords, audit, jwt, appliedBefore }: UsersOptions): Users {
  const logins = new Logins({ server, config, jwt });
  const timer = setInterval(() => logins.clock.tick(), logins.clock.tickMs).unref();
  auditChanges(server, audit, appliedBefore);
  const close = (): Promise<void> => {
    clearInterval(timer);
    passwords.close();
    return audit.flushed();
  };
  return { logins, passwords, audit, jwt, close };
}
