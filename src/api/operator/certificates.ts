/** Which certificates callers still use: for one server's metric, and for `synod top`, which joins the lists of all servers. */
import type { CertificateUse } from "../gen/clients_pb.ts";

export type Use = Omit<CertificateUse, "$typeName" | "$unknown">;
/** See `TrafficResponse`. */
export type Uses = { readonly certificates: Use[]; readonly moreCertificates: boolean };

/** The same for all uses of one certificate and chain. */
export function certificateIdOf({ authority, issuer, serial, commonName, expiresMs }: Use): string {
  return [authority, expiresMs, serial, issuer, commonName].join("\n");
}

/**
 * Joins the uses of a certificate at a host, and leaves out those that were replaced. The first to expire lead.
 *
 * A certificate was replaced if it has no connection, and its host has since begun to show another one of the same name. So a
 * certificate that comes back stays for good, and a renewal at one host hides no copy at another.
 */
export function stillUsed(uses: readonly Use[]): readonly Use[] {
  const joined = new Map<string, Use>();
  for (const use of uses.toSorted((a, b) => Number(a.firstMs - b.firstMs))) {
    const id = `${use.host} ${certificateIdOf(use)}`;
    const sum = joined.get(id) ?? { ...use, connections: 0 };
    joined.set(id, { ...sum, lastMs: use.lastMs > sum.lastMs ? use.lastMs : sum.lastMs, connections: sum.connections + use.connections });
  }
  const callerOf = ({ host, commonName }: Use): string => `${host} ${commonName}`;
  const newestSince = new Map(Array.from(joined.values(), (use) => [callerOf(use), use.firstMs]));
  return [...joined.values()]
    .filter((use) => use.connections > 0 || use.lastMs >= (newestSince.get(callerOf(use)) ?? 0n))
    .sort((a, b) => Number(a.expiresMs - b.expiresMs));
}
