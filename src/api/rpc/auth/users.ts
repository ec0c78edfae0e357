/** All that one server keeps for users besides the replicated state. */

import type { Crypto, TokenSigner } from "../../../core/ports/crypto.ts";
import type { Random } from "../../../core/ports/random.ts";
import type { Server } from "../../../core/server/server.ts";
import type { ServerConfig } from "../../../core/server/terms/config.ts";
import type { Secret } from "../../../grpc/terms/caller.ts";
import type { Audit } from "../audit/audit.ts";
import { auditChanges } from "../audit/changes.ts";
import { every } from "../terms/timers.ts";
import { Logins } from "./logins.ts";
import type { Passwords } from "./passwords.ts";
import { spareTokens } from "./spare-tokens.ts";

export type Users = {
  readonly logins: Logins;
  readonly passwords: Passwords;
  readonly audit: Audit;
  readonly jwt: TokenSigner | null;
  /** Signs the tokens that are not in the log: `jwt`, or spare tokens. */
  readonly signer: TokenSigner;
  /** Resolves when the audit log has its last lines, or its disk has taken too long. */
  close(): Promise<void>;
};

export type UsersOptions = Pick<Users, "passwords" | "audit" | "jwt"> & {
  readonly server: Server;
  readonly config: ServerConfig;
  readonly random: Random;
  readonly crypto: Crypto;
  readonly secrets: () => readonly Secret[];
  /** The last slot that an earlier run of this server has applied, as far as its log shows. */
  readonly appliedBefore: number;
};

export function startUsers({ server, config, random, crypto, passwords, audit, jwt, secrets, appliedBefore }: UsersOptions): Users {
  const signer = jwt ?? spareTokens({ secrets, ttlMs: config.tokenTtlMs, clock: server.clock, crypto });
  const logins = new Logins({ server, config, jwt: signer, secrets, random, crypto });
  const timer = every(server.clock, logins.clock.tickMs, () => logins.clock.tick());
  auditChanges(server, audit, appliedBefore);
  const close = (): Promise<void> => {
    timer.cancel();
    passwords.close();
    return audit.flushed();
  };
  return { logins, passwords, audit, jwt, signer, close };
}
