/** What each address for clients serves, and to whom. The server, its startup port and `synod migrate` all go by this. */

import { isPublicHost, isWildcard, joinAddress } from "../base/address.ts";
import type { CertificateFiles, ListenAddress, ServerConfig } from "../core/server/terms/config.ts";
import type { AddressTraits } from "../grpc/terms/caller.ts";
import { certificatesIn, hasChain } from "../grpc/tls/chain.ts";
import { readKeyText } from "../terminal/input/file.ts";
import { CLIENT_SETTINGS, readCertificates } from "./tls/certificate-files.ts";

export type Listener = { readonly host: string; readonly port: number; readonly traits: AddressTraits };

type Config = Pick<ServerConfig, "clientListen" | "plainListen" | "clientCertificate" | "plainText" | "gateway" | "strictHosts">;

export function clientListeners(config: Config): readonly Listener[] {
  const hasStrictHosts = config.strictHosts === "true";
  return [...config.plainListen, ...config.clientListen].map((address) => {
    const { host, port, only } = address;
    const isExempt = config.plainListen.includes(address);
    return { host, port, traits: { isExempt, only, hasStrictHosts, lackOfGateway: lackOfGateway(config, address) } };
  });
}

function lackOfGateway({ gateway, clientListen, plainListen, clientCertificate }: Config, address: ListenAddress): string | undefined {
  if (address.only === "grpc") {
    return "This address serves only gRPC. HTTP is served at http_listen (--listen-client-http-urls).";
  }
  if (gateway === "false") {
    return "The JSON API and the console are turned off: gateway (--enable-grpc-gateway) is false.";
  }
  const bypassesTls = address.only === "http" && plainListen.includes(address) && clientListen.some(({ only }) => only === "grpc");
  return bypassesTls && clientCertificate?.ca && !admitsGateway(clientCertificate)
    ? "This address serves only health checks and metrics. Calls need TLS and a client certificate."
    : undefined;
}

/**
 * etcd's gateway is a gRPC client of its own server. So a plain address for HTTP leads to the keys only if the server admits the gateway's
 * certificate, and never beside a list of allowed names.
 */
function admitsGateway(files: CertificateFiles): boolean {
  try {
    const { ca, revoked } = readCertificates(files, CLIENT_SETTINGS);
    const [own, ...issuers] = certificatesIn(readKeyText(files.gatewayCert ?? files.cert, "serverCertificates"));
    const trust = { anchors: certificatesIn(ca), use: "clientAuth", revoked } as const;
    return (files.names ?? files.hosts) === undefined && own !== undefined && hasChain([own, ...issuers], trust);
  } catch {
    return false; // a file that cannot be read opens nothing
  }
}

/** The warning for addresses that other machines can use without authentication; null if they cannot. */
export function exposureOf(config: Config): string | null {
  const { clientCertificate, plainText } = config;
  const reachable = clientListeners(config).filter(
    ({ host, traits }) => isPublicHost(host) && (traits.only !== "http" || traits.lackOfGateway === undefined),
  );
  const asksForCertificate = !plainText && clientCertificate?.ca !== null;
  // The other addresses of plain_listen get a warning among the settings.
  const open = reachable.filter(({ traits }) => (traits.isExempt === true ? traits.only === "http" : !asksForCertificate));
  if (open.length === 0) {
    return null;
  }
  const how = plainText ? ", and the traffic is not encrypted" : "";
  const where = open.map(({ host, port }) =>
    isWildcard(host) ? `port ${port} on any interface of this machine` : joinAddress(host, port),
  );
  const remedy = [
    open.some(({ traits }) => !traits.isExempt) && "To ask for certificates, set cert, key and client_ca.",
    open.some(({ traits }) => traits.isExempt) &&
      "To serve only health checks and metrics without TLS, set gateway (--enable-grpc-gateway) to false.",
  ]
    .filter(Boolean)
    .join(" ");
  return `Everybody who reaches ${where.join(" or ")} can read and change all data${how}. ${remedy} To ask for passwords, run \`synod auth enable\`.`;
}
