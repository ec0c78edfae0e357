/** The identity of a caller. Access decisions must be based on this and nothing else. */

/** Knowing one proves membership of the cluster. */
export type Secret = {
  readonly key: Uint8Array;
  /** Identifies the secret without revealing it: on the wire, in logs and in errors. */
  readonly fingerprint: string;
};

type Socket = { readonly remoteAddress?: string | undefined; readonly remotePort?: number | undefined };

/** A certificate's own SHA-256 fingerprint, and whether it is valid for a host. */
export type SharedCertificate = { readonly fingerprint: string; readonly isFor: (host: string) => boolean };

/** Tells an operator which certificate is meant. Whoever made the certificate chose these texts. */
export type CertificateLabel = { readonly commonName: string; readonly issuer: string; readonly serial: string; readonly validTo: string };

/** The proof given in the TLS handshake: knowledge of a cluster secret, or ownership of a trusted certificate. */
export type Proof =
  | { readonly kind: "secret"; readonly fingerprint: string }
  | {
      readonly kind: "certificate";
      readonly commonName: string;
      /** SHA-256 fingerprint of the authority that we trust for it. */
      readonly authority: string;
      /** The ids of it and its issuers in revocation lists; only on a port that has such a list. */
      readonly revocationIds?: readonly string[];
      /** At my_paxos, if a CA of users stands above it too. */
      readonly mayBeUsers?: SharedCertificate;
    };

/** The other end of a connection, as far as it is known. */
export type Caller = {
  /** `address:port`, for people. */
  readonly address: string;
  /** Whether it came over loopback or a Unix socket, and not from a sidecar. */
  readonly isLoopback: boolean;
  /** Whether it came from another of this machine's addresses, and no port forwarder may have lent it that one. */
  readonly hasOwnAddress?: boolean;
  /** Whether the connection is protected against eavesdropping and tampering. */
  readonly isEncrypted: boolean;
  /** Whether it came to an address that the operator has exempted from TLS and certificates. */
  readonly isExempt?: boolean;
  /** The one protocol that its address serves, if that does not serve both. */
  readonly only?: "grpc" | "http" | undefined;
  /** Why its address serves neither the JSON API nor the console, as a sentence. */
  readonly lackOfGateway?: string | undefined;
  /** Whether strict_hosts holds at its address. */
  readonly hasStrictHosts?: boolean;
  /** Whether it came while all connections were busy, and holds one of the places that are reserved for probes and operators. */
  readonly isGuest?: boolean;
  /** Whether its TLS handshake offered HTTP/1.1. Browsers, probes and proxies do; gRPC libraries offer HTTP/2 alone. */
  readonly offersHttp1?: boolean;
  /** Null: it proved nothing. */
  readonly proof: Proof | null;
  /** Why its certificate was not accepted. The text completes a sentence that begins "The certificate". */
  readonly flaw?: string;
  /**
   * Fingerprint of the secret behind the token that came with the request: its maker knew the secret. It proves nothing of the connection, where
   * others may read along.
   */
  readonly token?: string | undefined;
  /** Whether the request comes from a web page, which can send it without its user's knowledge. */
  readonly isPage?: boolean;
};

/** What an address gives to all its callers. */
export type AddressTraits = Pick<Caller, "isExempt" | "only" | "lackOfGateway" | "hasStrictHosts">;

/** The sidecars of service meshes such as Istio pass on the calls of other machines from these addresses. */
export const SIDECAR_HOSTS: readonly string[] = ["127.0.0.6", "::6"];

/** The caller at the other end of `socket`, before it proved anything. An IPv4 address is written as such on a socket of both families, too. */
export function callerOf({ remoteAddress = "unknown", remotePort = 0 }: Socket): Caller {
  const host = remoteAddress.replace(/^::ffff:(?=\d+\.)/, "");
  const isLoopback = host === "::1" || (host.startsWith("127.") && !SIDECAR_HOSTS.includes(host));
  return { address: `${host}:${remotePort}`, isLoopback, isEncrypted: false, proof: null };
}

/** The first half of an IPv6 address, in groups: the network. */
const NETWORK_GROUPS = 4;
const GROUPS = 8;

/** The origin of `socket`, for per-client limits: its address or, for IPv6, its network, in which one host can pick from 2^64 addresses. */
export function originOf({ remoteAddress = "" }: Socket): string {
  if (!remoteAddress.includes(":") || remoteAddress.includes(".")) {
    return remoteAddress;
  }
  const [head = [], tail = []] = remoteAddress.split("::").map((part) => part.split(":").filter((group) => group !== ""));
  const zeros = new Array<string>(Math.max(0, GROUPS - head.length - tail.length)).fill("0");
  return [...head, ...zeros, ...tail].slice(0, NETWORK_GROUPS).join(":");
}
