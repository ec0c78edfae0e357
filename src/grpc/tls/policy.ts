/** The versions and cipher suites of TLS that a port offers, as OpenSSL wants them. */

export type TlsVersion = "TLSv1.2" | "TLSv1.3";

export type TlsPolicy = {
  readonly minVersion: TlsVersion;
  readonly maxVersion: TlsVersion;
  /** The suites of TLS 1.2 for certificates, by their IANA names. Default: those with forward secrecy and authenticated encryption. */
  readonly suites?: readonly string[] | undefined;
};

export const USUAL_POLICY: TlsPolicy = { minVersion: "TLSv1.2", maxVersion: "TLSv1.3" };

/** They cannot be chosen, as in Go. */
export const SUITES_OF_TLS_13 = ["TLS_AES_256_GCM_SHA384", "TLS_CHACHA20_POLY1305_SHA256", "TLS_AES_128_GCM_SHA256"];

const KEY_EXCHANGES = { ECDHE_ECDSA: "ECDHE-ECDSA-", ECDHE_RSA: "ECDHE-RSA-", RSA: "" };
const CIPHERS = {
  AES_256_GCM_SHA384: "AES256-GCM-SHA384",
  AES_128_GCM_SHA256: "AES128-GCM-SHA256",
  CHACHA20_POLY1305_SHA256: "CHACHA20-POLY1305",
  AES_256_CBC_SHA: "AES256-SHA",
  AES_128_CBC_SHA256: "AES128-SHA256",
  AES_128_CBC_SHA: "AES128-SHA",
};

/** OpenSSL's name for each suite of TLS 1.2 that it shares with Go, by the IANA name. The best come first. */
export const SUITES: ReadonlyMap<string, string> = new Map(
  Object.entries(KEY_EXCHANGES).flatMap(([exchange, prefix]) =>
    Object.entries(CIPHERS)
      .filter(([cipher]) => exchange !== "RSA" || cipher.startsWith("AES"))
      .map(([cipher, name]) => [`TLS_${exchange}_WITH_${cipher}`, `${prefix}${name}`] as const),
  ),
);

/** OpenSSL's list of the suites for connections with certificates. */
export function ciphersOf({ suites }: TlsPolicy): string {
  const listed = suites && [...SUITES].flatMap(([suite, name]) => (suites.includes(suite) ? [name] : []));
  return [...SUITES_OF_TLS_13, ...(listed ?? ["ECDHE+AESGCM", "ECDHE+CHACHA20"])].join(":");
}
