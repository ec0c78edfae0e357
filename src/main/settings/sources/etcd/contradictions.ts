/**
 * Refuses a flag or variable that would open what a weaker source of etcd's closes. etcd obeys its file alone, and refuses a flag
 * beside its variable, so it never serves with the wider value.
 */
import { isPublicHost, parseAddress } from "../../../../base/address.ts";
import { contradiction } from "../../closing.ts";
import type { RawSettings } from "../../raw-settings.ts";
import { type Given, itemsOf, mergeGiven, type Value } from "./given.ts";

/** The flags that restrict callers with any value. An empty flag would cancel them. */
const RESTRICTING = /^((peer-)?(trusted-)?ca-file|(client|peer)-(crl-file|cert-allowed-\w+)|peer-(cert|key)-file|cipher-suites)$/;

/** The flags that restrict callers with some values. */
const CLOSES: Readonly<Record<string, (text: string) => boolean>> = {
  "client-cert-auth": (text) => text === "true",
  "enable-grpc-gateway": (text) => text === "false",
  "tls-min-version": (text) => text.toUpperCase() === "TLS1.3",
  "host-whitelist": (text) => !text.split(",").some((host) => host.trim() === "*"),
};

const CLIENT_URLS = ["listen-client-urls", "listen-client-http-urls"];

/** `weaker` is one source, and `stronger` has the values that beat it. Throws `SettingError`. */
export function checkContradictions(weaker: Given, stronger: Given, own: RawSettings): void {
  const merged = mergeGiven(weaker, stronger);
  for (const [name, winner] of stronger) {
    const loser = weaker.get(name);
    if (loser !== undefined && closes(name, mergeGiven(new Map([[name, loser]]), new Map())) && !closes(name, merged)) {
      throw contradiction(loser.origin, winner.origin);
    }
  }
  const demand = demandOfTls(weaker);
  const listed = urlsIn(weaker).map(({ text }) => text);
  const plain = urlsIn(merged).find((url) => !isTls(url) && !listed.includes(url.text));
  if (demand !== undefined && plain !== undefined && own.get("plain_text")?.[0]?.value !== "true") {
    const toOpen = urlsIn(merged).some(isTls) ? "to serve both, list all URLs in one place" : "to serve plain text: --plain-text true";
    throw contradiction(demand.origin, plain.origin, `removing ${plain.origin.where}, or https in its URLs\n${toOpen}`);
  }
  const [local] = urlsIn(weaker);
  const wide = urlsIn(merged).find((url) => isPublic(url) && !(isTls(url) && merged.has("trusted-ca-file")));
  const isOpened = own.get("open_to_all")?.[0]?.value === "true";
  if (local?.origin.layer === "file" && !urlsIn(weaker).some(isPublic) && wide !== undefined && !isOpened) {
    throw contradiction(local.origin, wide.origin, "removing the one that is wrong\nthe file lists no address that other machines reach");
  }
}

function closes(name: string, given: Given): boolean {
  const value = given.get(name);
  return value !== undefined && (CLOSES[name]?.(value.text) ?? RESTRICTING.test(name));
}

/** Certificates beside a source's own http URLs demand nothing, as in etcd. Nor do those in variables: flags may hold the URLs. */
function demandOfTls(source: Given): Value | undefined {
  const ca = source.get("trusted-ca-file");
  return urlsIn(source).find(isTls) ?? (ca?.origin.layer === "file" && !source.has("listen-client-urls") ? ca : undefined);
}

function urlsIn(given: Given): readonly Value[] {
  return CLIENT_URLS.flatMap((flag) => itemsOf(given.get(flag)));
}

/** A URL that cannot be read is refused later, in better words. */
function isPublic({ text }: Value): boolean {
  const address = parseAddress(text, { allowScheme: true, allowSocket: true });
  return "host" in address && isPublicHost(address.host);
}

function isTls({ text }: Value): boolean {
  return /^(http|unix)s:/i.test(text);
}
