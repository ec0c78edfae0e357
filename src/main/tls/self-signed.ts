/** The certificate that a server makes for itself under `self_signed`. It lies where etcd's --auto-tls puts it, so scripts find it. */

import { generateKeyPairSync, X509Certificate } from "node:crypto";
import { mkdirSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { isWildcard, splitAddress } from "../../base/address.ts";
import type { CertificateFiles, ServerConfig } from "../../core/server/terms/config.ts";
import type { Logger } from "../../core/server/terms/logger.ts";
import { failureOf } from "../../core/storage/storage-failure.ts";
import { namesHost } from "../../grpc/tls/certificate.ts";
import { readInput } from "../../terminal/input/file.ts";
import { CLIENT_SETTINGS, expiryText, readCertificates } from "./certificate-files.ts";

const YEAR_MS = 365 * 24 * 3_600_000;

type Config = Pick<ServerConfig, "selfSigned" | "selfSignedYears" | "clientCertificate" | "clientAddress" | "clientListen" | "plainListen">;

/** Makes the certificate if it is asked for, unless a good one is there. The data directory must be open. Throws StorageFailure. */
export async function provideSelfSigned(config: Config, log: Logger): Promise<void> {
  const { selfSigned, selfSignedYears, clientCertificate: files, clientAddress, clientListen, plainListen } = config;
  if (selfSigned === "false" || files === null) {
    return;
  }
  const own = [splitAddress(clientAddress), ...clientListen, ...plainListen].flatMap(({ host }) => (isWildcard(host) ? [] : [host]));
  const hosts = [...new Set([...own, "localhost", "127.0.0.1", "::1"])];
  if (isGood(files, hosts)) {
    return;
  }
  const { sign } = await import("./x509.ts");
  const { privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  const cert = await sign({ kind: "server", hosts }, privateKey, new Date(Date.now() + selfSignedYears * YEAR_MS));
  try {
    mkdirSync(dirname(files.cert), { recursive: true, mode: 0o700 });
    writeFileSync(files.key, privateKey.export({ type: "pkcs8", format: "pem" }), { mode: 0o600, flush: true });
    writeFileSync(files.cert, cert, { flush: true });
  } catch (error) {
    throw failureOf(error, files.cert, "write the self-signed certificate");
  }
  log.log(
    "warn",
    "self-signed",
    `Made a self-signed certificate for ${hosts.join(", ")}. Clients can verify it with --cacert ${files.cert}.`,
  );
}

function isGood({ cert, key }: CertificateFiles, hosts: readonly string[]): boolean {
  try {
    const isFresh = expiryText(readCertificates({ cert, key, ca: null }, CLIENT_SETTINGS).dates[0], Date.now()) === null;
    const certificate = new X509Certificate(readInput(cert, "certificates"));
    return isFresh && hosts.every((host) => namesHost(certificate, host));
  } catch {
    return false; // it is missing, or a crash left half a pair
  }
}
