/**
 * Merges the layers (flag > argument > environment > file > default), checks every value, and makes the `ServerConfig`.
 * A mistake names the field, where it stands, its value and what is allowed. It must never start or touch anything.
 */
import { hash } from "node:crypto";
import { resolve } from "node:path";
import { parseAddress } from "../../base/address.ts";
import { ambiguityNote, formatBytes, formatDuration, parseBytes, parseDuration } from "../../base/quantities.ts";
import { LIMITS, NAME_BYTES_MAX, type ScalarSettings, type ServerConfig } from "../../core/server/terms/config.ts";
import { bufferBytes, connectionsWithinMemory } from "../../core/server/terms/memory.ts";
import { machineMemoryBytes } from "../../grpc/machine-memory.ts";
import { audienceOf } from "./closing.ts";
import { connectionsWithin } from "./open-files.ts";
import { checkAll, merge, type Origin, type RawSettings, type RawValue, SettingError, spelled } from "./raw-settings.ts";
import { usualSecretFile } from "./secret-file.ts";
import { serverAddresses } from "./server-addresses.ts";
import { allowedFor, flagOf, SETTINGS, type Setting, settingNamed } from "./settings.ts";
import { listOf, tlsSettings } from "./tls-settings.ts";

/** One line of `synod config show`. */
export type ShownSetting = {
  readonly setting: Setting;
  /** Undefined where the setting is required and nobody gave it. */
  readonly value: string | number | readonly string[] | undefined;
  readonly origin: Origin;
};

export type ResolvedConfig = { readonly config: ServerConfig; readonly shown: readonly ShownSetting[] };

export type ResolveOptions = {
  /** The strongest first. */
  readonly layers: readonly RawSettings[];
  readonly warnings: readonly string[];
  /** The values of etcd's flags, from which some layers were translated. */
  readonly etcdFlags?: ReadonlyMap<string, { readonly text: string; readonly origin: Origin }>;
  readonly version: string;
  /** The value of SYNOD_SECRET. */
  readonly secret?: string | undefined;
  /** The value of SYNOD_ROOT_PASSWORD or ETCD_ROOT_PASSWORD. */
  readonly rootPassword?: string | undefined;
  /** See `ServerConfig`. */
  readonly emptyRootPassword?: string | undefined;
  /** The most files that the server may open; without it the connections are not bounded by them. */
  readonly openFiles?: number;
  /** Relative paths start here. */
  readonly workingDir: string;
};

export type ShowOptions = Pick<ResolveOptions, "layers" | "workingDir" | "openFiles">;

const DEFAULT_ORIGIN: Origin = { layer: "default", where: "default" };
export const DATA_DIR_PARENT = "synod-data";
/** Limits that etcd takes at any height. A value above their range is lowered with a warning, so that the server starts as etcd would. */
export const LOWERED = [
  "max_request_bytes",
  "max_txn_ops",
  "quota_bytes",
  "history_max_age_ms",
  "history_max_revisions",
  "keepalive_interval_ms",
  "keepalive_timeout_ms",
];

/** Merges and checks `layers`. Throws `SettingError`. */
export function resolveServerConfig(options: ResolveOptions): ResolvedConfig {
  const merged = merge(options.layers);
  const scalars = checkScalars(merged, options.openFiles);
  const crossWarnings = checkTogether(scalars, (name, value) => spelled(name, value, merged.get(name)?.[0]?.origin));
  const addresses = serverAddresses({
    client: required(merged, "my_addr"),
    paxos: required(merged, "my_paxos"),
    ...listsOf(merged),
    listeners: (name) => quotedList(merged, name),
  });
  const path = (name: string): string | undefined => pathOf(merged, name, options.workingDir);
  const dataDir = path("data_dir") ?? defaultDataDir(addresses.paxosAddress, options.workingDir);
  const tls = tlsSettings(merged, scalars, path, dataDir);
  if (tls.clientCertificate === null && addresses.plainListen.length > 0) {
    throw new SettingError("plain_listen is set and cert is not: there is no TLS to make an exception from", "client_listen");
  }
  if (tls.clientCertificate === null && addresses.metricsTlsListen.length > 0) {
    throw new SettingError("metrics_tls_listen is set and cert is not", "metrics_listen, or cert and key");
  }
  const root = {
    rootPasswordFile: path("root_password_file") ?? null,
    rootPassword: overridesEnvironment(merged, "root_password_file") ? null : options.rootPassword || null,
  };
  const config: ServerConfig = {
    version: options.version,
    ...scalars,
    ...addresses,
    isSet: {
      quotaBytes: merged.has("quota_bytes"),
      historyMaxAgeMs: merged.has("history_max_age_ms"),
      historyMaxBytes: merged.has("history_max_bytes"),
    },
    isMemorySet: Number.parseFloat(String(merged.get("max_memory_bytes")?.[0]?.value)) > 0,
    name: givenName(merged) ?? addresses.paxosAddress,
    dataDir,
    secretFile: path("secret_file") ?? usualSecretFile(),
    secret: overridesEnvironment(merged, "secret_file") ? null : (options.secret ?? null),
    ...tls,
    foundedFile: foundedFile(path("founded_file"), dataDir),
    ...root,
    emptyRootPassword: (root.rootPassword ?? root.rootPasswordFile) === null ? options.emptyRootPassword : undefined,
    audience: audienceOf({ ...scalars, ...tls, ...root }, hasEtcdFlags(options)),
    ...jwtFiles(path, scalars),
    ...auditSettings(merged, path("audit_log") ?? null, scalars),
    logFile: path("log_file") ?? null,
    clusterToken: clusterToken(merged),
    onlyJoins: addresses.join.length > 0 && options.etcdFlags?.get("initial-cluster-state")?.text === "existing",
    electable: scalars.electable === "true",
    warnings: [
      ...options.warnings,
      ...addresses.warnings,
      ...crossWarnings,
      ...tls.warnings,
      ...connectionWarnings(merged, scalars),
      ...loweredWarnings(merged),
      ...failRateWarnings(scalars),
      ...(scalars.metricsPrefixes === "true" && addresses.metricsListen.length + addresses.metricsTlsListen.length === 0
        ? ["metrics_prefixes has no effect without metrics_listen or metrics_tls_listen"]
        : []),
    ],
  };
  return { config, shown: showSettings(options) };
}

/** Flags that both have, such as --data-dir, do not tell that the server stands in for etcd. */
function hasEtcdFlags({ etcdFlags }: ResolveOptions): boolean {
  return [...(etcdFlags?.values() ?? [])].some(({ origin }) => !SETTINGS.some((setting) => flagOf(setting) === origin.where));
}

/** Every setting with the value and origin that win, whether or not a server could start with them. */
export function showSettings({ layers, workingDir, openFiles }: ShowOptions): readonly ShownSetting[] {
  const merged = merge(layers);
  const scalars: Readonly<Record<string, unknown>> = checkScalars(merged, openFiles);
  return SETTINGS.map((setting) => {
    const raw = merged.get(setting.name) ?? [];
    const origin = raw[0]?.origin ?? DEFAULT_ORIGIN;
    if (setting.kind === "addresses") {
      return { setting, value: raw.length === 0 ? undefined : raw.map((one) => String(one.value)), origin };
    }
    if (setting.kind === "path") {
      return { setting, value: pathOf(merged, setting.name, workingDir) ?? defaultPath(setting, merged, workingDir), origin };
    }
    const value = scalars[setting.key] ?? raw[0]?.value;
    return { setting, value: typeof value === "string" || typeof value === "number" ? value : undefined, origin };
  });
}

/** A setting's number with its unit, such as `1.5 MiB` or `10 min`; empty if the number is clear as it is. */
export function meaningOf(shown: ShownSetting): string {
  if (typeof shown.value !== "number") {
    return "";
  }
  if (shown.setting.kind === "bytes") {
    return shown.value < 1024 ? "" : formatBytes(shown.value);
  }
  return shown.setting.kind === "duration" && shown.value >= 1000 ? formatDuration(shown.value) : "";
}

function checkScalars(merged: RawSettings, openFiles = Number.POSITIVE_INFINITY): ScalarSettings {
  const checks = SETTINGS.filter((setting) => setting.default !== undefined).map((setting) => () => {
    const raw = merged.get(setting.name)?.[0];
    return [setting.key, raw === undefined ? setting.default : checked(setting, raw)];
  });
  const scalars = Object.fromEntries(checkAll(checks)) as ScalarSettings;
  const { maxKeyBytes, maxRequestBytes, windowBytes, segmentBytes, snapshotEveryBytes } = scalars;
  const maxMemoryBytes = scalars.maxMemoryBytes || machineMemoryBytes();
  const connections = merged.has("max_connections") ? Number.POSITIVE_INFINITY : connectionsWithinMemory(maxMemoryBytes);
  return {
    ...scalars,
    maxConnections: Math.min(scalars.maxConnections, connections, connectionsWithin(openFiles)),
    maxMemoryBytes,
    keepaliveIntervalMs: scalars.keepaliveTimeoutMs === 0 ? 0 : scalars.keepaliveIntervalMs,
    // A start replays this much, and leaves it behind as garbage.
    snapshotEveryBytes: merged.has("snapshot_every_bytes") ? snapshotEveryBytes : bufferBytes(maxMemoryBytes, 1 / 8, snapshotEveryBytes),
    // Unless they are set, these follow the largest request.
    maxKeyBytes: merged.has("max_key_bytes") ? maxKeyBytes : Math.min(maxKeyBytes, maxRequestBytes),
    windowBytes: merged.has("window_bytes") ? windowBytes : Math.max(windowBytes, maxRequestBytes),
    segmentBytes: merged.has("segment_bytes") ? segmentBytes : Math.max(segmentBytes, 2 * maxRequestBytes),
  };
}

function checked(setting: Setting, raw: RawValue): string | number {
  const value = loweredTo(setting, raw) ?? converted(setting, raw);
  if (!isAllowed(setting, value)) {
    throw notAllowed(setting, raw);
  }
  return value;
}

/** The value that stands in for one that is too high; undefined if none does. */
function loweredTo(setting: Setting, raw: RawValue): number | undefined {
  const value = converted(setting, raw);
  const max = setting.limit?.max ?? Number.POSITIVE_INFINITY;
  return LOWERED.includes(setting.name) && typeof value === "number" && value > max ? max : undefined;
}

function loweredWarnings(merged: RawSettings): readonly string[] {
  return SETTINGS.flatMap((setting) => {
    const raw = merged.get(setting.name)?.[0];
    const max = raw && loweredTo(setting, raw);
    return max === undefined
      ? []
      : [`${setting.name} (${raw?.origin.where}) is ${raw?.value}, but at most ${max} is possible, and is used`];
  });
}

function isAllowed({ kind, limit, choices = [] }: Setting, value: string | number): boolean {
  if (typeof value === "string" || limit === undefined) {
    return choices.includes(String(value));
  }
  return value >= limit.min && (kind === "ratio" ? value < limit.max : Number.isInteger(value) && value <= limit.max);
}

/** Parses a duration, size or number. Text that does not parse is returned unchanged, and refused by the caller. */
function converted(setting: Setting, raw: RawValue): string | number {
  if (typeof raw.value === "number") {
    return raw.value;
  }
  const word = raw.value.toLowerCase();
  switch (setting.kind) {
    case "choice":
      return setting.choices?.find((choice) => choice.toLowerCase() === word) ?? raw.value;
    case "duration":
      return parseDuration(raw.value, { bareIsMs: true }) ?? raw.value;
    case "bytes":
      return parseBytes(raw.value) ?? raw.value;
    default:
      return /^-?[0-9]*\.?[0-9]+(e[+-]?[0-9]+)?$/i.test(raw.value) ? Number(raw.value) : raw.value;
  }
}

function notAllowed(setting: Setting, raw: RawValue) {
  const note = setting.kind === "duration" ? ambiguityNote(String(raw.value)) : "";
  return new SettingError(
    `${setting.name} (${raw.origin.where}) is ${quoted(raw)}${note}; expected ${allowedFor(setting)}`,
    spelled(setting.name, setting.example, raw.origin),
  );
}

function quoted(raw: RawValue): string {
  return typeof raw.value === "number" ? String(raw.value) : `'${raw.value}'`;
}

/** Refuses values that conflict with each other. Returns warnings for combinations that are allowed but unwise. */
function checkTogether(scalars: ScalarSettings, hint: (name: string, value: number) => string): readonly string[] {
  const { maxKeyBytes, maxRequestBytes, batchMaxBytes, segmentBytes, windowBytes, pingMs, suspectMs, grantMs } = scalars;
  if (maxKeyBytes > maxRequestBytes) {
    throw new SettingError(
      `max_key_bytes is ${maxKeyBytes}, more than max_request_bytes ${maxRequestBytes}; expected a key that fits into a request`,
      hint("max_request_bytes", maxKeyBytes * 2),
    );
  }
  const largest = Math.max(batchMaxBytes, maxRequestBytes);
  if (segmentBytes < 2 * largest) {
    throw new SettingError(
      `segment_bytes is ${segmentBytes}; expected at least twice the larger of batch_max_bytes ${batchMaxBytes} and max_request_bytes ${maxRequestBytes}`,
      hint("segment_bytes", 2 * largest),
    );
  }
  if (windowBytes < largest) {
    throw new SettingError(
      `window_bytes is ${windowBytes}; expected at least the larger of batch_max_bytes ${batchMaxBytes} and max_request_bytes ${maxRequestBytes}`,
      hint("window_bytes", largest),
    );
  }
  const warnings: string[] = [];
  if (suspectMs < 3 * pingMs) {
    warnings.push(`suspect_ms ${suspectMs} is less than three times ping_ms ${pingMs}: two lost Pings make a working server suspected`);
  }
  if (grantMs < suspectMs) {
    warnings.push(`grant_ms ${grantMs} is less than suspect_ms ${suspectMs}: a working coordinator may be deposed`);
  }
  if (
    scalars.quorum === "majority" &&
    (scalars.minVoters !== LIMITS.minVoters.default || scalars.removeAfterMs !== LIMITS.removeAfterMs.default)
  ) {
    warnings.push("min_voters and remove_after_ms have no effect with quorum majority: a server that is down keeps its vote");
  }
  return warnings;
}

/** Warns if max_connections was set above the limit of open files. The default is lowered without a warning. */
function connectionWarnings(merged: RawSettings, { maxConnections }: ScalarSettings): readonly string[] {
  const raw = merged.get("max_connections")?.[0];
  return raw === undefined || Number(raw.value) <= maxConnections
    ? []
    : [`max_connections is ${raw.value}, but only ${maxConnections} fit into the limit of open files: raise that limit (ulimit -n)`];
}

function failRateWarnings({ failRate }: ScalarSettings): readonly string[] {
  return failRate === 0
    ? []
    : [`fail_rate is ${failRate}: that share of Prepares and Proposes fails on purpose, which slows writes. Remove it outside tests`];
}

function required(merged: RawSettings, name: string): RawValue {
  const raw = merged.get(name)?.[0];
  const setting = SETTINGS.find((one) => one.name === name);
  if (raw === undefined || setting === undefined) {
    throw missing(name);
  }
  if (!raw.isQuoted) {
    throw notAllowed(setting, raw);
  }
  return raw;
}

/** The lists `replica` and `join`. Exactly one of them must be given. */
function listsOf(merged: RawSettings): { readonly replicas: readonly RawValue[]; readonly join: readonly RawValue[] } {
  const [replicas, join] = [quotedList(merged, "replica"), quotedList(merged, "join")];
  if (replicas.length === 0 && join.length === 0) {
    throw missing("replica");
  }
  const [replica] = replicas;
  const [joined] = join;
  if (replica !== undefined && joined !== undefined) {
    throw new SettingError(
      `replica (${replica.origin.where}) and join (${joined.origin.where}) are both given; expected replica for servers that bootstrap a cluster together, or join for one that is added to a running cluster`,
      "leaving out replica, to add this server",
    );
  }
  return { replicas, join };
}

function quotedList(merged: RawSettings, name: string): readonly RawValue[] {
  const raw = merged.get(name) ?? [];
  const setting = SETTINGS.find((one) => one.name === name);
  const wrong = raw.find((one) => !one.isQuoted);
  if (wrong !== undefined && setting !== undefined) {
    throw notAllowed(setting, wrong);
  }
  return raw;
}

function missing(name: string) {
  const meaning = SETTINGS.find((one) => one.name === name)?.summary ?? "";
  return new SettingError(
    `${name} is missing: ${meaning}`,
    `synod server "my_addr:'127.0.0.1:8000' my_paxos:'127.0.0.1:9000' replica:'127.0.0.1:9000'"\nfor several servers on this machine: synod up${name === "replica" ? "\nto add this server to a running cluster, give join in place of replica" : ""}`,
  );
}

function clusterToken(merged: RawSettings): string | undefined {
  const token = String(merged.get("cluster_token")?.[0]?.value ?? "");
  return token === "" ? undefined : hash("sha256", token, "base64url");
}

/** The setting `name`. Tools print members as `name=url,name=url`, so a name contains neither separator. */
function givenName(merged: RawSettings): string | undefined {
  const raw = merged.get("name")?.[0];
  const setting = settingNamed("name");
  if (raw === undefined || setting === undefined) {
    return undefined;
  }
  const name = String(raw.value);
  if (!/^[^,=\p{C}]+$/u.test(name) || Buffer.byteLength(name) > NAME_BYTES_MAX) {
    throw notAllowed(setting, raw);
  }
  return name;
}

/** The absolute path that `name` was given; undefined where it was not. */
function pathOf(merged: RawSettings, name: string, workingDir: string): string | undefined {
  const raw = merged.get(name)?.[0];
  if (raw === undefined) {
    return undefined;
  }
  const path = String(raw.value);
  if (!raw.isQuoted || path === "" || path.includes("\0")) {
    const example = SETTINGS.find((setting) => setting.name === name)?.example ?? "";
    throw new SettingError(
      `${name} (${raw.origin.where}) is '${path}'; expected a path in quotes, not empty`,
      spelled(name, example, raw.origin),
    );
  }
  return resolve(workingDir, path);
}

function jwtFiles(
  path: (name: string) => string | undefined,
  { jwtMethod }: ScalarSettings,
): Pick<ServerConfig, "jwtKey" | "jwtPublicKey"> {
  const [jwtKey = null, jwtPublicKey = null] = ["jwt_key", "jwt_public_key"].map(path);
  const isShared = jwtMethod.startsWith("HS");
  if (jwtMethod === "none" && (jwtKey ?? jwtPublicKey) !== null) {
    throw new SettingError("a key for JWTs is set and jwt_method is not", "jwt_method:'RS256', or the method that the key is for");
  }
  if (jwtMethod !== "none" && jwtKey === null && (isShared || jwtPublicKey === null)) {
    throw new SettingError(`jwt_method is ${jwtMethod}, and jwt_key is not set`, "jwt_key:'FILE'; in etcd's --auth-token, priv-key=FILE");
  }
  return { jwtKey, jwtPublicKey };
}

function auditSettings(
  merged: RawSettings,
  auditLog: string | null,
  { auditWrites }: ScalarSettings,
): Pick<ServerConfig, "auditLog" | "auditPrefixes"> {
  const auditPrefixes = listOf(merged, "audit_prefixes");
  if (auditLog === null && (auditWrites === "true" || auditPrefixes !== null)) {
    const given = auditPrefixes === null ? "audit_writes is true" : "audit_prefixes is set";
    throw new SettingError(`${given} and audit_log is not set`, "audit_log:'FILE'");
  }
  const pattern = auditPrefixes?.find((prefix) => prefix.endsWith("*"));
  if (pattern !== undefined) {
    throw new SettingError(`audit_prefixes has '${pattern}', but a prefix is no pattern`, "the same without the *");
  }
  return { auditLog, auditPrefixes };
}

/** Whether `name` was given by a flag or the argument, which beat the environment. */
function overridesEnvironment(merged: RawSettings, name: string): boolean {
  const layer = merged.get(name)?.[0]?.origin.layer;
  return layer === "flag" || layer === "argument";
}

function defaultPath({ name }: Setting, merged: RawSettings, workingDir: string): string | undefined {
  if (name !== "data_dir") {
    return name === "secret_file" ? usualSecretFile() : undefined;
  }
  const paxos = parseAddress(String(merged.get("my_paxos")?.[0]?.value ?? ""));
  return defaultDataDir("canonical" in paxos ? paxos.canonical : "", workingDir);
}

/** `./synod-data/127.0.0.1_9000` for that Paxos address: one per server, so that several run from one folder. */
function defaultDataDir(paxosAddress: string, workingDir: string): string {
  return resolve(workingDir, DATA_DIR_PARENT, directoryNameOf(paxosAddress));
}

export function directoryNameOf(paxosAddress: string): string {
  return paxosAddress.replace(/[^A-Za-z0-9.-]/g, "_");
}

function foundedFile(path: string | undefined, dataDir: string): string | null {
  if (path !== undefined && `${path}/`.startsWith(`${dataDir}/`)) {
    throw new SettingError(`founded_file is inside data_dir ${dataDir}, and would be lost with it`, "a path on another disk");
  }
  return path ?? null;
}
