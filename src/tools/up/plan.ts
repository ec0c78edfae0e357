/**
 * Plans the servers of `synod up` from the arguments and the saved cluster file. It must never start anything, and never change the list of
 * servers of existing data.
 */
import { join, resolve } from "node:path";
import { canonicalOf, isWildcard, joinAddress, PORT_MAX, parseAddress, parsePort } from "../../base/address.ts";
import { DEFAULT_CLIENT_PORT, DEFAULT_DATA_DIR, dataDirFlag } from "../../connect/local-cluster.ts";
import { QUORUM_POLICIES, REPLICAS_MAX } from "../../core/server/terms/config.ts";
import { quoteText } from "../../main/settings/sources/text-format.ts";
import { badArgument } from "../../terminal/errors.ts";
import { type Flags, isSet, textFlag } from "../../terminal/flags.ts";
import type { ClusterFile } from "./state.ts";

export type UpPlan = {
  /** Absolute. */
  readonly dataDir: string;
  /** As the user wrote it, for messages. */
  readonly dataDirShown: string;
  readonly host: string;
  readonly failRate: string | undefined;
  readonly quorum: string | undefined;
  readonly servers: readonly PlannedServer[];
};

export type PlannedServer = {
  /** From 1. */
  readonly number: number;
  /** `host:port` to listen on for clients, as given to the server. */
  readonly clientListen: string;
  /** `host:port` that clients dial. */
  readonly clientAddress: string;
  readonly paxosAddress: string;
  readonly dataDir: string;
  readonly logFile: string;
  /** The same path, below the data directory as the user wrote it. */
  readonly logFileShown: string;
  /** The argument of `synod server`. */
  readonly argument: string;
  /** The same, with `join` in place of the list of founders. */
  readonly joinArgument: string;
};

export const DEFAULT_SERVERS = 5;
const DEFAULT_HOST = "127.0.0.1";
/** The port that clients of etcd dial by default. */
const ETCD_PORT = 2379;
const DEFAULT_PAXOS_PORT = 9000;

/** The data directory that `flags` name: absolute, and as written. */
export function upDataDir(flags: Flags): { readonly dataDir: string; readonly shown: string } {
  const shown = textFlag(flags, "dataDir") ?? DEFAULT_DATA_DIR;
  return { dataDir: resolve(shown), shown };
}

/** The plan that the arguments and `saved` make. Throws `CliError`. */
export function planUp(countText: string | undefined, flags: Flags, saved: ClusterFile | undefined): UpPlan {
  const { dataDir, shown } = upDataDir(flags);
  const count = readCount(countText) ?? saved?.servers ?? DEFAULT_SERVERS;
  const host = readHost(textFlag(flags, "host") ?? saved?.host ?? DEFAULT_HOST);
  const etcdPort = isSet(flags, "etcd") ? ETCD_PORT : undefined;
  const port = readPort("--port", textFlag(flags, "port")) ?? etcdPort ?? saved?.port ?? DEFAULT_CLIENT_PORT;
  const paxosPort = readPort("--paxos-port", textFlag(flags, "paxosPort")) ?? saved?.paxosPort ?? DEFAULT_PAXOS_PORT;
  checkRanges(count, port, paxosPort);
  checkSaved({ servers: count, host, port, paxosPort }, saved, shown);
  const failRate = readFailRate(textFlag(flags, "failRate"));
  const isTraced = isSet(flags, "trace");
  const quorum = readQuorum(flags, saved);
  const paxosHost = paxosHostOf(host);
  const numbers = Array.from({ length: count }, (_, index) => index);
  const replicas = numbers.map((index) => joinAddress(paxosHost, paxosPort + index));
  const servers = numbers.map((index): PlannedServer => {
    const clientListen = joinAddress(host, port + index);
    const paxosAddress = replicas[index] ?? "";
    const serverDir = join(dataDir, String(index + 1));
    const others = replicas.filter((replica) => replica !== paxosAddress);
    const settingsWith = (name: string, list: readonly string[]): readonly string[] => [
      `my_addr: ${quoteText(clientListen)}`,
      `my_paxos: ${quoteText(paxosAddress)}`,
      ...list.map((address) => `${name}: ${quoteText(address)}`),
      `data_dir: ${quoteText(join(serverDir, "data"))}`,
      ...(failRate === undefined ? [] : [`fail_rate: ${failRate}`]),
      ...(isTraced ? ["log_level: 'trace'"] : []),
      ...(quorum === undefined ? [] : [`quorum: ${quoteText(quorum)}`]),
    ];
    return {
      number: index + 1,
      clientListen,
      clientAddress: canonicalOf(clientListen),
      paxosAddress,
      dataDir: serverDir,
      logFile: join(serverDir, "server.log"),
      logFileShown: `${shown}/${index + 1}/server.log`,
      argument: settingsWith("replica", replicas).join(" "),
      joinArgument: settingsWith("join", others).join(" "),
    };
  });
  return { dataDir, dataDirShown: shown, host, failRate, quorum, servers };
}

/** A line about what an earlier start has chosen in place of the defaults; empty if there is nothing. */
export function keptText(plan: UpPlan, flags: Flags): string {
  const { port, quorum } = clusterFileOf(plan);
  const kept = [
    ["port", port, DEFAULT_CLIENT_PORT],
    ["quorum", quorum ?? "shrinking", "shrinking"],
  ].filter(([name, value, usual]) => value !== usual && !isSet(flags, "etcd") && textFlag(flags, String(name)) === undefined);
  const flagsAt = (column: number): string => kept.map((row) => `--${row[0]} ${row[column]}`).join(" ");
  return kept.length === 0 ? "" : `Kept from an earlier start: ${flagsAt(1)}. For the defaults, add ${flagsAt(2)}.\n\n`;
}

/** The Paxos addresses by client address, including servers that never answered. */
export function paxosOf(plan: UpPlan): ReadonlyMap<string, string> {
  return new Map(plan.servers.map(({ clientAddress, paxosAddress }) => [clientAddress, paxosAddress]));
}

/** The facts to save for the next `up` on this data directory. */
export function clusterFileOf(plan: UpPlan): ClusterFile {
  const portOf = (address: string | undefined): number => Number(address?.slice(address.lastIndexOf(":") + 1));
  return {
    format: 1,
    servers: plan.servers.length,
    host: plan.host,
    port: portOf(plan.servers[0]?.clientListen),
    paxosPort: portOf(plan.servers[0]?.paxosAddress),
    ...(plan.quorum === undefined ? {} : { quorum: plan.quorum }),
  };
}

/** All servers are on this machine, so their Paxos ports stay on loopback even if clients may connect from anywhere. */
function paxosHostOf(host: string): string {
  if (isWildcard(host)) {
    return host === "::" ? "::1" : DEFAULT_HOST;
  }
  return host;
}

function readCount(text: string | undefined): number | undefined {
  if (text === undefined) {
    return undefined;
  }
  const count = /^[0-9]{1,3}$/.test(text) ? Number(text) : 0;
  if (count < 1 || count > REPLICAS_MAX) {
    throw badArgument(`the number of servers is '${text}'; expected a whole number from 1 to ${REPLICAS_MAX}`, "synod up 5");
  }
  return count;
}

function readHost(text: string): string {
  const parsed = parseAddress(joinAddress(text.replace(/^\[|\]$/g, ""), 1));
  if ("problem" in parsed || text === "") {
    throw badArgument(`--host is '${text}'; expected a host name or an IP address of this machine, without a port`, "--host 127.0.0.1");
  }
  return parsed.host;
}

function readPort(flag: string, text: string | undefined): number | undefined {
  if (text === undefined) {
    return undefined;
  }
  const port = parsePort(text);
  if (port === undefined) {
    throw badArgument(
      `${flag} is '${text}'; expected a port from 1 to ${PORT_MAX}`,
      `${flag} ${flag === "--port" ? DEFAULT_CLIENT_PORT : DEFAULT_PAXOS_PORT}`,
    );
  }
  return port;
}

function readFailRate(text: string | undefined): string | undefined {
  if (text === undefined) {
    return undefined;
  }
  const rate = /^(0|1)?\.?[0-9]+$/.test(text) ? Number(text) : Number.NaN;
  if (!(rate >= 0 && rate < 1)) {
    throw badArgument(`--fail-rate is '${text}'; expected a number from 0 up to but not including 1`, "--fail-rate 0.3");
  }
  return String(rate);
}

/** The policy to give the servers; undefined leaves it to their default, or to the variables that they inherit. */
function readQuorum(flags: Flags, saved: ClusterFile | undefined): string | undefined {
  const given = textFlag(flags, "quorum");
  if (given !== undefined && !QUORUM_POLICIES.some((policy) => policy === given)) {
    throw badArgument(`--quorum is '${given}'; expected ${QUORUM_POLICIES.join(" or ")}`, "--quorum majority");
  }
  const isInherited = ["SYNOD_QUORUM", "SYNOD_MIN_VOTERS", "SYNOD_REMOVE_AFTER_MS"].some((name) => process.env[name]);
  return given ?? (isInherited ? undefined : (saved?.quorum ?? (isSet(flags, "etcd") ? "majority" : undefined)));
}

function checkRanges(count: number, port: number, paxosPort: number): void {
  const last = Math.max(port, paxosPort) + count - 1;
  if (last > PORT_MAX) {
    throw badArgument(
      `${count} servers from port ${Math.max(port, paxosPort)} would need port ${last}; expected ports up to ${PORT_MAX}`,
      "lower ports",
    );
  }
  if (Math.abs(port - paxosPort) < count) {
    throw badArgument(
      `--port ${port} and --paxos-port ${paxosPort} overlap: ${count} servers need ${count} ports starting at each`,
      `--port ${port} --paxos-port ${port + 1000 <= PORT_MAX - count ? port + 1000 : port - 1000}`,
    );
  }
}

/** The list of replicas is in the servers' data: another list would be another cluster. Client ports may change freely. */
function checkSaved(asked: Omit<ClusterFile, "format">, saved: ClusterFile | undefined, shown: string): void {
  if (saved === undefined) {
    return;
  }
  const has = `${saved.servers} servers at ${joinAddress(paxosHostOf(saved.host), saved.paxosPort)}`;
  const wants = `${asked.servers} servers at ${joinAddress(paxosHostOf(asked.host), asked.paxosPort)}`;
  if (has !== wants) {
    throw badArgument(
      `${shown} has the data of ${has}, not of ${wants}`,
      `synod up${dataDirFlag(shown)}\nstarts that cluster again; for a new one, use another --data-dir, or delete the data: synod down --wipe${dataDirFlag(shown)}`,
    );
  }
}
