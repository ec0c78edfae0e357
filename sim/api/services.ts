/** Builds the production services of one life of a server, with its users, logins and audit log, on the simulator's ports. */
import { Audit } from "../../src/api/rpc/audit/audit.ts";
import { Passwords } from "../../src/api/rpc/auth/passwords.ts";
import { spareTokens } from "../../src/api/rpc/auth/spare-tokens.ts";
import { startUsers } from "../../src/api/rpc/auth/users.ts";
import { type ClientServices, clientServices, type ServicesOptions } from "../../src/api/services.ts";
import type { Random } from "../../src/core/ports/random.ts";
import type { Server } from "../../src/core/server/server.ts";
import type { ServerConfig } from "../../src/core/server/terms/config.ts";
import type { Logger } from "../../src/core/server/terms/logger.ts";
import type { Secret } from "../../src/grpc/terms/caller.ts";
import { GRPC_STATUS } from "../../src/grpc/terms/status.ts";
import { SimCrypto } from "../engine/crypto.ts";

/** All servers have the same secret. */
const SECRETS: readonly Secret[] = [{ key: new Uint8Array(32).fill(7), fingerprint: "simulated" }];

export type LifeOptions = {
  readonly server: Server;
  readonly config: ServerConfig;
  readonly random: Random;
  readonly log: Logger;
  /** See `UsersOptions`. */
  readonly appliedBefore: number;
  readonly fragmentBytesMax?: number | undefined;
  readonly noteEveryMs?: number | undefined;
  /** Gets the lines of the audit log, if `config` names one. */
  readonly onAudit: (lines: string) => void;
};

export function startServices({ server, config, random, log, appliedBefore, onAudit, ...tuning }: LifeOptions): ClientServices {
  const { clock } = server;
  const crypto = new SimCrypto(clock);
  const passwords = new Passwords({ cost: config.bcryptCost, clock, random, crypto });
  const append = config.auditLog === null ? null : async (lines: string) => onAudit(lines);
  const audit = new Audit({ append, server: config.name, wantsWrites: config.auditWrites === "true", log, clock });
  const secrets = (): readonly Secret[] => SECRETS;
  // These tokens have the claims of a JWT, and take the same way through the server.
  const jwt = config.jwtMethod === "none" ? null : spareTokens({ secrets, ttlMs: config.tokenTtlMs, clock, crypto });
  const users = startUsers({ server, config, random, crypto, passwords, audit, jwt, secrets, appliedBefore });
  return clientServices({ server, config, random, users, ...tuning, memoryBytes: () => 0, call: callPeer, trial: null });
}

/** Only moving the coordinator needs this, which the nemesis does in the server's process. */
function callPeer(): ReturnType<ServicesOptions["call"]> {
  return Promise.resolve({ status: GRPC_STATUS.UNAVAILABLE, statusMessage: "The simulator has no unary calls between servers." });
}
