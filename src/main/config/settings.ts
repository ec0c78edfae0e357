/**
 * The table of a server's settings, each with its kind, bounds and meaning. Flags, variables, the configuration file, the options of an
 * embedded server, the help and `synod config show` are all made from it. It must never read a value.
 */
import { LIMITS, LOG_FORMATS, LOG_LEVELS, NAME_BYTES_MAX, type NumberLimit, PLAIN_TEXT, QUORUM_POLICIES } from "../../server/config.js";

/**
 * How a value is written: an address; several addresses; a plain number; a duration (`100`, `"100ms"`), a size (`1048576`, `"1MiB"`);
 * one of some words; a path; a name.
 */
export type SettingKind = "address" | "addresses" | "ratio" | "duration" | "bytes" | "count" | "choice" | "path" | "name";

export type Setting = {
  /** As in the text format, snake case; the flag is `--kebab-case`, the variable `SYNOD_UPPER_CASE`. */
  readonly name: string;
  /** The field of `ServerConfig` that it becomes, where there is one of its own. */
  readonly key: string;
  readonly kind: SettingKind;
  readonly summary: string;
  /** For numbers. */
  readonly limit?: NumberLimit;
  /** For words. */
  readonly choices?: readonly string[];
  /** For numbers and words. */
  readonly default?: number | string;
  /** A valid value, as written in the text format. */
  readonly example: string;
  readonly isRequired: boolean;
};

function number(name: string, key: keyof typeof LIMITS, kind: SettingKind, summary: string): Setting {
  const limit: NumberLimit = LIMITS[key];
  return {
    name,
    key,
    kind,
    summary,
    limit,
    default: limit.default,
    example: String(kind === "ratio" ? 0.3 : limit.default),
    isRequired: false,
  };
}

/** A file for TLS; the three of a port become one field of `ServerConfig`. */
function file(name: string, summary: string): Setting {
  return { name, key: name, kind: "path", summary, example: `'/etc/synod/${name.replaceAll("_", "-")}.pem'`, isRequired: false };
}

/** Addresses to listen on. */
function listeners(name: string, port: number, summary: string): Setting {
  return { name, key: name, kind: "addresses", summary, example: `'127.0.0.1:${port}'`, isRequired: false };
}

/** Every setting, in the order in which people read them. */
export const SETTINGS: readonly Setting[] = [
  {
    name: "my_addr",
    key: "clientListen",
    kind: "address",
    summary: "address for clients; 0.0.0.0 listens on every interface",
    example: "'127.0.0.1:8000'",
    isRequired: true,
  },
  {
    name: "my_paxos",
    key: "paxosListen",
    kind: "address",
    summary: "address at which the other servers reach this one",
    example: "'127.0.0.1:9000'",
    isRequired: true,
  },
  {
    name: "replica",
    key: "replicas",
    kind: "addresses",
    summary: "servers of a new cluster, this one too, each by its my_paxos (required unless join is set)",
    example: "'127.0.0.1:9000'",
    isRequired: false,
  },
  {
    name: "join",
    key: "join",
    kind: "addresses",
    summary: "to join a running cluster: my_paxos of some of its servers (needs an empty data_dir)",
    example: "'127.0.0.1:9000'",
    isRequired: false,
  },
  {
    name: "electable",
    key: "electable",
    kind: "choice",
    choices: ["true", "false"],
    default: "true",
    summary: "if false, a new server is a learner until you run: synod member promote",
    example: "false",
    isRequired: false,
  },
  {
    name: "name",
    key: "name",
    kind: "name",
    summary: "name of this server in lists of members; default: my_paxos",
    example: "'node1'",
    isRequired: false,
  },
  listeners("client_listen", 8000, "addresses to listen on for clients; my_addr is then only advertised"),
  listeners("paxos_listen", 9000, "addresses to listen on for servers; my_paxos is then only advertised"),
  listeners("plain_listen", 8200, "extra loopback addresses that stay open without TLS when cert is set"),
  listeners("metrics_listen", 8100, "addresses that serve only /metrics and health checks, without TLS"),
  number("fail_rate", "failRate", "ratio", "for tests: share of messages that this server refuses or ignores"),
  {
    name: "data_dir",
    key: "dataDir",
    kind: "path",
    summary: "directory for the log and the snapshots",
    example: "'./synod-data/one'",
    isRequired: false,
  },
  {
    name: "secret_file",
    key: "secretFile",
    kind: "path",
    summary: "file with the secret that all servers of the cluster share; made if it is missing",
    example: "'/etc/synod/secret'",
    isRequired: false,
  },
  file("cert", "certificate of this server for clients, PEM: turns on TLS on my_addr (with key)"),
  file("key", "private key of cert, PEM"),
  file("client_ca", "CA certificates, PEM; if set, clients need a certificate signed by one of them"),
  {
    name: "plain_text",
    key: "plainText",
    kind: "choice",
    choices: PLAIN_TEXT,
    default: "auto",
    summary: "whether clients may connect without TLS; auto: only while cert is not set",
    example: "true",
    isRequired: false,
  },
  file("peer_cert", "certificate shown to other servers, PEM; replaces the secret (set on all servers or none)"),
  file("peer_key", "private key of peer_cert, PEM"),
  file("peer_ca", "CA certificates that verify peer_cert, PEM; use these CAs for this cluster's servers only"),
  {
    name: "log_level",
    key: "logLevel",
    kind: "choice",
    choices: LOG_LEVELS,
    default: "info",
    summary: "log level",
    example: "'info'",
    isRequired: false,
  },
  {
    name: "log_format",
    key: "logFormat",
    kind: "choice",
    choices: LOG_FORMATS,
    default: "auto",
    summary: "log format; auto: pretty on a terminal, json elsewhere",
    example: "'json'",
    isRequired: false,
  },
  number("ping_ms", "pingMs", "duration", "heartbeat interval"),
  number("grant_ms", "grantMs", "duration", "coordinator lease: no other server takes over within this time after a heartbeat"),
  number("suspect_ms", "suspectMs", "duration", "heartbeat timeout: a silent server counts as down after this time"),
  number("request_timeout_ms", "requestTimeoutMs", "duration", "timeout of requests that have none of their own"),
  number("max_key_bytes", "maxKeyBytes", "bytes", "maximum size of a key in the KeyValueStore service"),
  number("max_request_bytes", "maxRequestBytes", "bytes", "maximum size of a request"),
  number("batch_max_bytes", "batchMaxBytes", "bytes", "maximum size of a batch"),
  number("batch_max_commands", "batchMaxCommands", "count", "maximum number of commands in a batch"),
  number("window_slots", "windowSlots", "count", "maximum number of slots in flight"),
  number("window_bytes", "windowBytes", "bytes", "maximum number of bytes in flight"),
  number("quota_bytes", "quotaBytes", "bytes", "maximum size of keys and values, without history (same value on every server)"),
  number("history_max_age_ms", "historyMaxAgeMs", "duration", "maximum age of old versions"),
  number("history_max_bytes", "historyMaxBytes", "bytes", "maximum size of old versions"),
  number("segment_bytes", "segmentBytes", "bytes", "size of one log file"),
  number("snapshot_every_slots", "snapshotEverySlots", "count", "slots between two snapshots"),
  number("snapshot_every_bytes", "snapshotEveryBytes", "bytes", "log bytes between two snapshots"),
  number("keep_slots", "keepSlots", "count", "slots kept in the log for slow servers"),
  number("keep_bytes", "keepBytes", "bytes", "bytes kept in the log for slow servers"),
  {
    name: "quorum",
    key: "quorum",
    kind: "choice",
    choices: QUORUM_POLICIES,
    default: "shrinking",
    summary: "majority: any majority serves, as in etcd (default with etcd's flags); shrinking: dead servers lose their vote",
    example: "'majority'",
    isRequired: false,
  },
  number(
    "remove_after_ms",
    "removeAfterMs",
    "duration",
    "quorum shrinking: a server that is down loses its vote after this time; 0: never",
  ),
  number("stable_ms", "stableMs", "duration", "a server that is back gets its vote after this time"),
  number("min_voters", "minVoters", "count", "quorum shrinking: minimum number of voters that remove_after_ms leaves"),
  number("max_connections", "maxConnections", "count", "maximum number of client connections; the limit of open files may allow less"),
  number("idle_timeout_ms", "idleTimeoutMs", "duration", "idle timeout of client connections; 0: none until max_connections is reached"),
  number("watch_progress_ms", "watchProgressMs", "duration", "interval of progress notifications for idle watchers"),
  number("drain_ms", "drainMs", "duration", "time for running requests to finish when the server stops"),
];

export const SETTING_NAMES: readonly string[] = SETTINGS.map((setting) => setting.name);

/** The setting with this snake-case name. */
export function settingNamed(name: string): Setting | undefined {
  return SETTINGS.find((setting) => setting.name === name);
}

/** `--my-addr` for `my_addr`. */
export function flagOf(setting: Setting): string {
  return `--${setting.name.replaceAll("_", "-")}`;
}

/** `myAddr` for `my_addr`: the option of an embedded server, and the parser's name for the flag. */
export function optionOf(setting: Setting): string {
  return setting.name.replace(/_([a-z])/g, (_, letter: string) => letter.toUpperCase());
}

/** `SYNOD_MY_ADDR` for `my_addr`. */
export function variableOf(setting: Setting): string {
  return `SYNOD_${setting.name.toUpperCase()}`;
}

/** The allowed values of `setting`, as the end of an error message. */
export function allowedFor(setting: Setting): string {
  const { limit } = setting;
  const range = limit === undefined ? "" : ` from ${limit.min} to ${limit.max}`;
  switch (setting.kind) {
    case "address":
      return "host:port in quotes, such as '127.0.0.1:9000', 'localhost:9000', '0.0.0.0:9000' or '[::1]:9000'";
    case "addresses":
      return `one host:port in quotes for each server, such as ${setting.name}:'127.0.0.1:9000' ${setting.name}:'127.0.0.1:9001'`;
    case "ratio":
      return "a number from 0 up to but not including 1";
    case "duration":
      return `whole milliseconds${range}, or a duration in quotes such as '500ms' or '2s'`;
    case "bytes":
      return `a whole number of bytes${range}, or a size in quotes such as '64KiB' or '1.5MiB'`;
    case "count":
      return `a whole number${range}`;
    case "choice":
      return (setting.choices ?? []).join(", ");
    case "path":
      return "a path in quotes, not empty";
    case "name":
      return `1 to ${NAME_BYTES_MAX} bytes of text without commas, equals signs or control characters`;
  }
}
