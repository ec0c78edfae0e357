/** The fields `access` and `cluster_settings` of the status: what a new member must be given, so that it behaves like this server. */
import { isLoopback, isPublicHost, splitAddress } from "../base/address.ts";
import { LIMITS, type ServerConfig, type SharedKey } from "../core/server/terms/config.ts";
import { usualSecretFile } from "./settings/secret-file.ts";
import { SETTINGS, type Setting } from "./settings/settings.ts";

/** Null if the setting is not set, and undefined if it has no effect on this server. */
type Value = string | number | readonly string[] | null | undefined;

/** The status has its own field for `quorum`. Tools print a flag for that field, and one for each entry of `access`. */
const SHARED = SETTINGS.filter(({ scope, name }) => scope !== "own" && name !== "quorum");

/** The largest first. */
const UNITS: Partial<Record<Setting["kind"], Readonly<Record<string, number>>>> = {
  bytes: { GiB: 2 ** 30, MiB: 2 ** 20, KiB: 2 ** 10 },
  duration: { h: 3_600_000, m: 60_000, s: 1000 },
};

export function accessSettings(config: ServerConfig, isRoot: boolean): Record<string, string> {
  const isSet: Readonly<Record<string, boolean>> = config.isSet;
  const entries = sharedOf(config).flatMap(([setting, value]) =>
    value === null || (value === setting.default && !isSet[setting.key]) ? [] : [[setting.name, textOf(setting, value, isRoot)]],
  );
  // A proxy at the advertised address may be what checks the callers.
  const isBehindProxy = !isLoopback(splitAddress(config.clientAddress).host) && !config.clientListen.some(({ host }) => isPublicHost(host));
  return { ...Object.fromEntries(entries), ...(isBehindProxy && { client_listen: "" }) };
}

export function clusterSettings(config: ServerConfig): readonly string[] {
  return sharedOf(config).flatMap(([{ scope, name }]) => (scope === "cluster" ? name : []));
}

/** The settings that are not this server's own and have an effect on it, with their values. */
function sharedOf(config: ServerConfig): ReadonlyArray<readonly [Setting, Exclude<Value, undefined>]> {
  const values: Readonly<Record<string, Value>> = valuesOf(config);
  return SHARED.flatMap((setting) => {
    const value = values[setting.key];
    return value === undefined ? [] : [[setting, value] as const];
  });
}

/** Most settings are fields of the configuration. The compiler asks for each one that is not. */
function valuesOf(config: ServerConfig): Readonly<Record<SharedKey, Value>> {
  const { clientCertificate: client, peerCertificate: peer, secretFile, maxKeyBytes } = config;
  const onlyIf = (hasEffect: unknown, value: Value): Value => (hasEffect ? (value ?? null) : undefined);
  return {
    ...config,
    plainText: String(config.plainText || config.plainListen.some((one) => one.only !== "http" && isPublicHost(one.host))),
    openToAll: openingOf(config),
    cert: onlyIf(config.selfSigned === "false", client?.cert),
    key: onlyIf(config.selfSigned === "false", client?.key),
    clientCa: client?.ca ?? null,
    clientCrl: onlyIf(client?.ca, client?.crl),
    clientNames: onlyIf(client?.ca, client?.names),
    clientCertHosts: onlyIf(client?.ca, client?.hosts),
    certUsers: onlyIf(client?.ca, config.certUsers),
    peerCert: peer?.cert ?? null,
    peerKey: peer?.key ?? null,
    peerCa: peer?.ca ?? null,
    peerCrl: onlyIf(peer, peer?.crl),
    peerNames: onlyIf(peer, config.peerNames),
    peerCertHosts: onlyIf(peer, peer?.hosts),
    peerClientCert: peer?.dialling?.cert,
    peerClientKey: peer?.dialling?.key,
    cipherSuites: config.cipherSuites?.length ? config.cipherSuites : null,
    allowedHosts: onlyIf(config.strictHosts === "true" && config.allowedHosts.length > 0, config.allowedHosts),
    allowedOrigins: config.allowedOrigins.length > 0 ? config.allowedOrigins : null,
    secretFile: onlyIf(config.secret === null && secretFile !== usualSecretFile(), secretFile),
    maxKeyBytes: maxKeyBytes === Math.min(LIMITS.maxKeyBytes.default, config.maxRequestBytes) ? null : maxKeyBytes,
    removeAfterMs: onlyIf(config.quorum === "shrinking", config.removeAfterMs),
    minVoters: onlyIf(config.quorum === "shrinking", config.minVoters),
  };
}

/**
 * What `open_to_all` amounts to. A new member gets Synod's own settings, so it needs `true` where etcd's flags have opened this
 * server. Undefined if a CA or a root password decides instead.
 */
function openingOf({ openToAll, audience, clientCertificate }: ServerConfig): Value {
  if (audience === "operators" && openToAll !== "false") {
    return undefined;
  }
  if (openToAll !== "auto") {
    return openToAll;
  }
  if (clientCertificate?.ca) {
    return undefined;
  }
  return audience === "everybody" ? "true" : null;
}

/** The value as its flag takes it. Only root learns lists, the method of JWTs and the place of the secret, and nobody another path. */
function textOf({ name, kind }: Setting, value: NonNullable<Value>, isRoot: boolean): string {
  if (typeof value === "number") {
    const unit = Object.entries(UNITS[kind] ?? {}).find(([, size]) => value > 0 && value % size === 0);
    return unit === undefined ? String(value) : `${value / unit[1]}${unit[0]}`;
  }
  const isTold = kind === "choice" ? isRoot || name !== "jwt_method" : isRoot && (kind !== "path" || name === "secret_file");
  const item = (text: string): string => (/^$|[",]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text);
  return isTold ? (typeof value === "string" ? value : value.map(item).join()) : "";
}
