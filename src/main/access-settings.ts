/** The field `access` of the status: what a new member must be given too, so that it admits the same callers. */
import { isLoopback, isPublicHost, splitAddress } from "../base/address.js";
import type { CertificateFiles, ServerConfig } from "../core/server/terms/config.js";
import { usualSecretFile } from "./settings/secret-file.js";

export function accessSettings(config: ServerConfig, isRoot: boolean): Record<string, string> {
  const { clientCertificate: client, peerCertificate: peer, plainListen, secretFile } = config;
  const file = (path: string | null | undefined) => Boolean(path) && "";
  const item = (text: string): string => (/^$|[",]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text);
  const list = (items: readonly string[] | null | undefined) => Boolean(items?.length) && (isRoot ? items?.map(item).join() : "");
  const ofPort = (port: string, files: CertificateFiles | null) => ({
    [`${port}_ca`]: file(files?.ca),
    [`${port}_crl`]: file(files?.crl),
    [`${port}_cert_hosts`]: list(files?.hosts),
  });
  const settings = {
    plain_text: String(config.plainText || plainListen.some((one) => one.only !== "http" && isPublicHost(one.host))),
    ...(config.selfSigned === "true" ? { self_signed: "true" } : { cert: file(client?.cert), key: file(client?.key) }),
    ...ofPort("client", client),
    client_names: list(client?.names),
    cert_users: Boolean(client?.ca) && config.certUsers === "false" && "false",
    peer_cert: file(peer?.cert),
    peer_key: file(peer?.key),
    ...ofPort("peer", peer),
    peer_names: list(peer && config.peerNames),
    peer_client_cert: file(peer?.dialling?.cert),
    peer_client_key: file(peer?.dialling?.key),
    tls_min_version: config.tlsMinVersion === "TLS1.3" && "TLS1.3",
    cipher_suites: list(config.cipherSuites),
    // A proxy at the advertised address may be what checks the callers.
    client_listen:
      !isLoopback(splitAddress(config.clientAddress).host) && !config.clientListen.some(({ host }) => isPublicHost(host)) && "",
    gateway: config.gateway === "false" && "false",
    ...(config.strictHosts === "true" && { strict_hosts: "true", allowed_hosts: list(config.allowedHosts) }),
    jwt_method: config.jwtMethod !== "none" && (isRoot ? config.jwtMethod : ""),
    jwt_key: file(config.jwtKey),
    jwt_public_key: file(config.jwtPublicKey),
    audit_log: file(config.auditLog),
    secret_file: config.secret === null && secretFile !== usualSecretFile() && (isRoot ? secretFile : ""),
  };
  return Object.fromEntries(Object.entries(settings).flatMap(([name, value]) => (typeof value === "string" ? [[name, value]] : [])));
}
