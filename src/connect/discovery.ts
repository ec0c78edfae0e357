/** `--discovery-srv`, by etcdctl's rules. It must never fall back to the default address, which may be another cluster's. */
import { asksForTls } from "../base/address.ts";
import type { TlsOptions } from "../client/api.ts";
import { type CliError, reasonOf, refusal } from "../terminal/errors.ts";
import { warn } from "../terminal/output/print.ts";
import type { Given, Lookup } from "./lookup.ts";
import { srvUrls } from "./srv-records.ts";

type Found = { readonly endpoints: Given; readonly tls?: TlsOptions };

/** The servers of `domain`. If `needsTls` leaves none of them, the named endpoints count. */
export async function discover(domain: Given, needsTls: boolean, lookup: Lookup): Promise<Found> {
  const name = lookup("discovery-srv-name")?.text;
  const where = `the SRV records of '${domain.text}' (${domain.where})`;
  const failure = (problem: string): CliError => {
    const hint = `dig SRV _etcd-client-ssl${name ? `-${name}` : ""}._tcp.DOMAIN\nshows the servers with TLS, and without -ssl the others`;
    return refusal(`${where} ${problem}`, hint);
  };
  const found = await srvUrls("etcd-client", domain.text, name).catch((error: unknown) => {
    throw failure(`cannot be read: ${reasonOf(error)}`);
  });
  if (found.length === 0) {
    throw failure("name no server");
  }
  const urls = needsTls ? found.filter(asksForTls) : found;
  const named = lookup("endpoints");
  for (const url of found.filter((one) => !urls.includes(one))) {
    warn(`${url} is ignored: it has no TLS, and --insecure-discovery is false`);
  }
  if (urls.length === 0) {
    return named === undefined ? Promise.reject(failure("name no server with TLS")) : { endpoints: named, tls: {} };
  }
  if (named !== undefined) {
    warn(`${where} take the place of ${named.where}`);
  }
  const endpoints = { text: urls.join(), where };
  return needsTls ? { endpoints, tls: proofOf(domain.text.toLowerCase().replace(/\.$/, ""), urls) } : { endpoints };
}

/** Records can be forged, so a certificate for a host outside of the domain proves nothing. */
function proofOf(domain: string, urls: readonly string[]): TlsOptions {
  return urls.every((url) => url.toLowerCase().replace(/:\d+$/, "").endsWith(`.${domain}`)) ? {} : { serverName: domain };
}
