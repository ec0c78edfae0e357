/** What each store makes of the same flags and variables. It must never use a setting for a store that does not read it. */
import { existsSync, realpathSync } from "node:fs";
import { resolve } from "node:path";
import { isWildcard, joinAddress, socketPathOf, urlOf } from "../../base/address.ts";
import type { ListenAddress, ServerConfig } from "../../core/server/terms/config.ts";
import { clientListeners } from "../../main/listeners.ts";
import { SettingError } from "../../main/settings/raw-settings.ts";
import { resolveServerConfig } from "../../main/settings/server-config.ts";
import { ETCD_FLAGS } from "../../main/settings/sources/etcd/flags.ts";
import { etcdFlags, etcdVariables, type Given, itemsOf } from "../../main/settings/sources/etcd/given.ts";
import { etcdTranslator } from "../../main/settings/sources/etcd/translate.ts";
import { readConfigFile } from "../../main/settings/sources/files.ts";
import { readSources } from "../../main/settings/sources/read-sources.ts";
import { YAML_READERS } from "../../main/settings/sources/yaml.ts";
import { readVersion } from "../../package/root.ts";
import { type Flags, textFlag, variable } from "../../terminal/flags.ts";
import { warn } from "../../terminal/output/print.ts";

export type StoreName = "etcd" | "Synod";

/** How a server is started. `text` is the argument of `synod server`. */
export type Start = {
  readonly flags: Flags;
  readonly text?: string | undefined;
  /** Those that begin with ETCD_ or SYNOD_. */
  readonly variables: Readonly<Record<string, string>>;
  readonly workingDir: string;
};

/** What a caller needs in order to be heard at an address. */
export type Demand = "plain text" | "TLS" | "a client certificate";

/** What a server admits and keeps. It is stored as JSON, so it names files and holds no secret. */
export type Service = ReturnType<typeof serviceOf>;

/** `given` has the values of etcd's flags that count, and `notes` tells of the others. */
export type Reading = {
  readonly config: ServerConfig;
  readonly given: Given;
  readonly notes: readonly string[];
  readonly service: Service;
};

/** The names that the CA files had until etcd 3.3. Only Synod still reads them. */
const FORMER_FLAG = /^(peer-)?ca-file$/;
/** etcd has this one only in its file. */
const FILE_ONLY = "client-cert-allowed-cn";
/** In its file, etcd takes these only within its sections for TLS, and only by the keys below. */
const TLS_FLAG = /cert-(file|auth|allowed)|(key|ca|crl)-file|auto-tls/;
const TLS_KEY =
  /-transport-security\.((client-)?(cert|key)-file|client-cert-auth|trusted-ca-file|auto-tls|allowed-(cn|hostname))$|tlsinfo\.crlfile$/i;

/** Throws `SettingError` or `CliError`. */
export function readAs(store: StoreName, start: Start): Reading {
  const { flags, text, workingDir } = start;
  const variables = Object.fromEntries(Object.entries(start.variables).filter(([, value]) => value !== "")); // the operator removes them so
  const read = () => (store === "etcd" ? sourcesOfEtcd(start) : readSources(text, flags, variables, YAML_READERS));
  try {
    const sources = inFolder(workingDir, read);
    const { config } = resolveServerConfig({ ...sources, version: readVersion(), workingDir });
    return { config, given: sources.etcdFlags, notes: sources.notes, service: serviceOf(store, config, sources.etcdFlags, workingDir) };
  } catch (error) {
    throw store === "etcd" && error instanceof SettingError
      ? new SettingError(`as etcd reads its settings, ${error.message}`, error.hint)
      : error;
  }
}

/** Runs `work` where the relative paths of a service begin. That folder may exist only in the service's container. */
export function inFolder<T>(folder: string, work: () => T): T {
  const own = process.cwd();
  const canReturn = existsSync(`${own}/.`); // not after `sudo -u` in root's home
  if (folder !== own && existsSync(folder)) {
    process.chdir(folder);
  }
  try {
    return work();
  } finally {
    if (canReturn) {
      process.chdir(own);
    }
  }
}

/** The file that makes etcd ignore its other flags and variables. */
export function etcdFileOf({ flags, variables }: Start): string | undefined {
  return textFlag(flags, "configFile") || variable(variables, "ETCD_CONFIG_FILE");
}

function sourcesOfEtcd(start: Start) {
  const path = etcdFileOf(start);
  const values =
    path === undefined
      ? new Map([...etcdVariables(start.variables), ...etcdFlags(start.flags)])
      : YAML_READERS.etcd(readConfigFile(path, "--config-file"), path, warn);
  const read = [...values].filter(
    ([name, { origin }]) =>
      ETCD_FLAGS.some((flag) => flag.name === name) &&
      !FORMER_FLAG.test(name) &&
      (path === undefined ? name !== FILE_ONLY : !TLS_FLAG.test(name) || TLS_KEY.test(origin.where)),
  );
  // The values go in as a file, beside which nothing else is set.
  const { settings, given } = etcdTranslator(new Map(), { configFile: "-" }, {}, () => new Map(read))(undefined);
  return { layers: [settings], etcdFlags: given, notes: [], warnings: [] };
}

function serviceOf(store: StoreName, config: ServerConfig, given: Given, workingDir: string) {
  const { clientCertificate: client, isSet } = config;
  // Synod's limits are lower than etcd's, and it leaves out some values. So etcd's are taken as they were written.
  const written = (flag: string) => (store === "etcd" ? given.get(flag) : undefined);
  const peerUrls = itemsOf(given.get("listen-peer-urls"));
  const hasPeerTls = store === "Synod" || (peerUrls.length > 0 && peerUrls.every(({ text }) => /^https/i.test(text)));
  const peer = hasPeerTls ? config.peerCertificate : null;
  const secure: Demand = client?.ca ? "a client certificate" : "TLS";
  const whole = (address: string): string => {
    const path = socketPathOf(address);
    return path === undefined ? address : `unix://${resolve(workingDir, path)}`;
  };
  const addressOf = ({ host, port }: ListenAddress): string => whole(joinAddress(isWildcard(host) ? "0.0.0.0" : host, port));
  const at = (addresses: readonly ListenAddress[], demand: Demand) => addresses.map((one) => ({ address: addressOf(one), demand }));
  const listeners = clientListeners(config);
  const walDir = written("wal-dir")?.text;
  const hasRetention = isSet.historyMaxAgeMs || config.historyMaxRevisions > 0;
  return {
    dataDir: existsSync(config.dataDir) ? realpathSync(config.dataDir) : config.dataDir,
    walDir: walDir && resolve(workingDir, walDir),
    endpoint: urlOf(whole(config.clientAddress), client !== null),
    clientListen: [...at(config.clientListen, config.plainText ? "plain text" : secure), ...at(config.plainListen, "plain text")],
    // The stored record of a move may lack these two.
    ...({
      withoutGrpc: listeners.filter(({ traits }) => traits.only === "http").map(addressOf),
      withoutJson: listeners.filter(({ traits }) => traits.lackOfGateway !== undefined).map(addressOf),
    } as Partial<Record<"withoutGrpc" | "withoutJson", readonly string[]>>),
    metricsListen: [...at(config.metricsListen, "plain text"), ...at(config.metricsTlsListen, secure)],
    peerListen: config.paxosListen.map(addressOf),
    cert: client?.cert,
    clientCa: client?.ca ?? undefined,
    clientCrl: client?.crl,
    clientHosts: client?.hosts,
    clientNames: client?.names?.map((name) => JSON.stringify(name)),
    certUsers: secure === "a client certificate" && config.certUsers === "true",
    tlsVersions: `${config.tlsMinVersion} to ${config.tlsMaxVersion}`,
    cipherSuites: config.cipherSuites ?? undefined,
    checksPeers: store === "Synod" || peer !== null,
    peerCa: peer?.ca ?? undefined,
    peerCrl: peer?.crl,
    peerNames: (peer && config.peerNames) ?? undefined,
    peerHosts: peer?.hosts,
    origins: [...config.allowedOrigins, ...itemsOf(written("cors")).flatMap(({ text }) => (text === "*" ? text : []))],
    hosts: config.allowedHosts,
    hasStrictHosts: config.strictHosts === "true",
    refusesPasswords: written("auth-token")?.text === "",
    jwtMethod: config.jwtMethod,
    jwtKey: config.jwtKey ?? undefined,
    jwtPublicKey: config.jwtPublicKey ?? undefined,
    tokenTtlMs: config.tokenTtlMs,
    // The stored record of a move may lack this one.
    ...({ audience: config.audience } as Partial<Pick<ServerConfig, "audience">>),
    hasLocalAdmin: config.adminFrom === "loopback",
    hasOpenMemberList: config.openMemberList === "true",
    hasOpenStatus: config.openStatus === "true",
    auditLog: config.auditLog ?? undefined,
    hasV2: written("enable-v2")?.text === "true",
    quotaBytes: config.quotaBytes,
    requestBytes: Number(written("max-request-bytes")?.text) || config.maxRequestBytes,
    txnOps: Number(written("max-txn-ops")?.text) || config.maxTxnOps,
    historyAgeMs: config.historyMaxAgeMs,
    historyRevisions: config.historyMaxRevisions,
    historyBytes: hasRetention && !isSet.historyMaxBytes ? undefined : config.historyMaxBytes,
  };
}
