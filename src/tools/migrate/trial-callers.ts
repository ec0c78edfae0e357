/**
 * Shows whom etcd admits, since a release ignores the settings that it does not know. The trial trusts one more authority, which signs a
 * caller that must be admitted, and for each restriction one that differs from it only in what must keep it out.
 */
import { generateKeyPairSync } from "node:crypto";
import { asksForTls } from "../../base/address.ts";
import type { CertificateFiles } from "../../core/server/terms/config.ts";
import { CLIENT_SETTINGS, readCertificates } from "../../main/tls/certificate-files.ts";
import { type Authority, type Subject, sign } from "../../main/tls/x509.ts";
import { warn } from "../../terminal/output/print.ts";
import type { Member } from "./member.ts";
import type { Service } from "./service.ts";
import { type Target, takesGrpc, takesHttp, takesJson } from "./stranger.ts";
import type { TrialSettings } from "./trial-settings.ts";

const DAY_MS = 86_400_000;
const UNLISTED = "unlisted.invalid";

type Shown = NonNullable<Target["shown"]>;
type Traits = Partial<Extract<Subject, { readonly kind: "user" }>>;
type Port = { readonly who: "client" | "peer"; readonly urls: readonly string[]; readonly files: CertificateFiles };
type Trial = Pick<Target, "dial" | "timeoutMs"> & { readonly authority: Authority };

export async function trialAuthority(): Promise<Authority> {
  const { privateKey: key } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  return { key, cert: await sign({ kind: "authority", name: "Trial" }, key, new Date(Date.now() + DAY_MS)) };
}

/** Whether the service refuses some of those whom its authorities have signed. */
export function hasRestrictions({ clientNames, clientHosts, clientCrl, peerNames, peerHosts, peerCrl }: Service): boolean {
  return (clientNames ?? clientHosts ?? clientCrl ?? peerNames ?? peerHosts ?? peerCrl) !== undefined;
}

/** A clause for each restriction that does not hold, or cannot be shown to. */
export async function tryCallers(member: Member, settings: TrialSettings, trial: Trial): Promise<readonly string[]> {
  const { clientCertificate, peerCertificate, peerNames, tlsMinVersion } = member.config;
  const urls = [...settings.clientUrls, ...settings.httpUrls];
  const ports: readonly Port[] = [
    ...(clientCertificate?.ca ? [{ who: "client", urls, files: clientCertificate } as const] : []),
    ...(peerCertificate
      ? [{ who: "peer", urls: settings.peerUrls, files: { ...peerCertificate, ...(peerNames && { names: peerNames }) } } as const]
      : []),
  ];
  const clauses = (await Promise.all(ports.map((port) => tryPort(port, trial)))).flat();
  const insider = await issue(clientCertificate ?? {}, {}, trial);
  for (const url of tlsMinVersion === "TLS1.3" ? urls.filter(asksForTls) : []) {
    if (await takesHttp(targetOf(url, { ...insider, maxVersion: "TLSv1.2" }, trial), true, "/version")) {
      clauses.push(`admits TLS 1.2 at ${url}`);
    }
  }
  return [...clauses, ...(await tryJson(member.service, urls, insider, trial))];
}

async function tryPort({ who, urls, files }: Port, trial: Trial): Promise<readonly string[]> {
  const secure = urls.filter(asksForTls);
  const admitting = async (shown: Shown): Promise<readonly string[]> => {
    const admits = async (target: Target) => (await takesHttp(target, true, "/version")) || (who === "client" && takesGrpc(target, true));
    const answers = await Promise.all(secure.map((url) => admits(targetOf(url, shown, trial))));
    return secure.filter((_, at) => answers[at]);
  };
  // A file may have several lists, of which etcd may read only one.
  const serials = readCertificates(files, CLIENT_SETTINGS).revoked?.samples.filter((serial) => serial > 0n) ?? [];
  const outsiders: ReadonlyArray<readonly [string, Traits | null]> = [
    ["without a certificate", null],
    ...(files.names ? [["whose common name is not allowed", { name: UNLISTED }] as const] : []),
    ...(files.hosts ? [["whose host is not allowed", { hosts: [] }] as const] : []),
    ...serials.map((serial) => ["whose certificate is revoked", { serial }] as const),
  ];
  const clauses: string[] = [];
  for (const [which, traits] of outsiders) {
    const open = await admitting(traits === null ? {} : await issue(files, traits, trial));
    clauses.push(...open.map((url) => `admits a ${who} ${which} at ${url}`));
  }
  if ((await admitting(await issue(files, {}, trial))).length < secure.length) {
    clauses.push(`refuses a ${who} that it should admit, so the trial cannot show whom it keeps out`);
  }
  if (secure.length > 0 && files.crl !== undefined && serials.length === 0) {
    clauses.push(`may ignore ${files.crl}: that revokes nobody yet, so the trial cannot show that it holds`);
  }
  return clauses;
}

/** etcd's gateway calls its own server, which may refuse it. Only some clients need it, so that is a warning. */
async function tryJson(service: Service, urls: readonly string[], shown: Shown, trial: Trial): Promise<readonly string[]> {
  const host = service.hasStrictHosts ? service.hosts[0] : undefined;
  const answers = await Promise.all(urls.map((url) => takesJson({ ...targetOf(url, shown, trial), host }, asksForTls(url))));
  const open = urls.filter((_, at) => answers[at]);
  const isMeant = service.clientListen.some(({ address }) => !service.withoutJson?.includes(address));
  if (isMeant && open.length === 0) {
    warn(
      "in the trial, etcd served no call by JSON, which Patroni and curl use. Its gateway must be on (enable-grpc-gateway), and pass as a client of its own server (--client-cert-file)",
    );
  }
  return isMeant ? [] : open.map((url) => `serves keys by JSON at ${url}`);
}

/** A certificate that the lists admit, but for `traits`. etcd compares a peer's address with its hosts, if it has any. */
async function issue({ names, hosts }: Pick<CertificateFiles, "names" | "hosts">, traits: Traits, { authority }: Trial): Promise<Shown> {
  const subject = { kind: "user", name: names?.[0] ?? "trial", hosts: [...(hosts ?? []), "127.0.0.1"], ...traits } as const;
  const { privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  const cert = await sign(subject, privateKey, new Date(Date.now() + DAY_MS), authority);
  return { cert, key: String(privateKey.export({ type: "pkcs8", format: "pem" })) };
}

function targetOf(url: string, shown: Shown, { dial, timeoutMs }: Trial): Target {
  return { dial, address: `127.0.0.1:${/:(\d+)/.exec(url)?.[1]}`, timeoutMs, host: undefined, shown };
}
