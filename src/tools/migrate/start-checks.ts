/** Tries a server's certificates and secret as its start would, so that a mistake shows while the old store still serves. */
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { splitAddress } from "../../base/address.ts";
import { messageOf } from "../../client/checks.ts";
import type { ServerConfig } from "../../core/server/terms/config.ts";
import { SILENT_LOGGER } from "../../core/server/terms/logger.ts";
import { openSocket } from "../../grpc/tls/client.ts";
import { SECRET_BYTES } from "../../grpc/tls/secret.ts";
import { NodeRandom } from "../../main/adapters/node-random.ts";
import { usualSecretFile } from "../../main/settings/secret-file.ts";
import { Credentials } from "../../main/tls/credentials.ts";
import { openUserParts } from "../../main/user-parts.ts";
import { refusal } from "../../terminal/errors.ts";
import { warn } from "../../terminal/output/print.ts";
import { OPERATOR_UID } from "./service-user.ts";

/** A server would make a missing secret, and its self-signed certificate. This must not. */
function credentialsOf(config: ServerConfig, readsSecret: boolean): Credentials {
  const secret = readsSecret ? config.secret : randomBytes(SECRET_BYTES).toString("hex");
  const clientCertificate = config.selfSigned === "true" ? null : config.clientCertificate;
  return new Credentials({ config: { ...config, secret, clientCertificate }, random: new NodeRandom(), log: SILENT_LOGGER });
}

/** Rejects if a certificate or a key for tokens cannot be used, and warns of one that expires. */
export async function checkNamedFiles(config: ServerConfig): Promise<void> {
  await openUserParts({ ...config, auditLog: null }, SILENT_LOGGER, { isNew: false, hasData: true });
  for (const warning of credentialsOf(config, false).warnings) {
    warn(warning);
  }
}

/** The fingerprint of the secret that the service will have. Undefined if it has none, and `isNeeded` is false. */
export function checkSecret(config: ServerConfig, isNeeded: boolean): string | undefined {
  const { secret, secretFile } = config;
  const uid = process.getuid?.();
  // The default file is in the operator's home.
  if (secret === null && (!existsSync(secretFile) || (uid !== OPERATOR_UID && secretFile === usualSecretFile()))) {
    if (!isNeeded) {
      return undefined;
    }
    throw refusal(
      `without peer certificates the servers need a shared secret, and the user ${uid} has none in ${secretFile}`,
      "(umask 077; openssl rand -hex 32 > FILE)\ncopy FILE to each member, and set SYNOD_SECRET_FILE=FILE for this command and for the service",
    );
  }
  return credentialsOf(config, true).secrets[0]?.fingerprint;
}

/** Lets the server call itself, as the other members will call it at `address` and it will call them. */
export async function checkPeerCertificate(config: ServerConfig, address: string): Promise<void> {
  const { paxos, security } = credentialsOf(config, false);
  const listener = createServer().listen(0, "127.0.0.1");
  await once(listener, "listening");
  const named = security.kind === "certificate" ? { ...security, serverName: splitAddress(address).host } : security;
  const socket = openSocket("127.0.0.1", (listener.address() as AddressInfo).port, named);
  const admitted = new Promise<string | undefined>((resolve) => {
    listener.on("connection", (accepted) => {
      accepted.on("error", () => accepted.destroy());
      accepted.once("data", (first: Buffer) => paxos.handshake(accepted, first, (secure, { flaw }) => secure.end(flaw ?? "")));
    });
    socket.on("data", (flaw) => resolve(`its certificate ${flaw}`)).on("end", () => resolve(undefined));
    socket.on("error", (error) => resolve(messageOf(error)));
  });
  const problem = await admitted;
  socket.destroy();
  listener.close();
  if (problem !== undefined) {
    throw refusal(`the other servers would refuse ${address}: ${problem}`, "a peer certificate as docs/reference/tls.md describes it");
  }
}
