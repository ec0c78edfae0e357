/**
 * `synod server`: runs one server in the foreground until a signal or a failure ends it. The first SIGTERM or SIGINT stops it gracefully; a
 * second ends it at once, which is as safe as a crash. SIGHUP stops a server on a terminal, and makes any other reload its secret and
 * certificates.
 */

import { joinAddress, socketPathOf } from "../../base/address.ts";
import { EXIT_STATUS } from "../../core/server/lifecycle/exit-status.ts";
import type { ServerConfig } from "../../core/server/terms/config.ts";
import type { Logger } from "../../core/server/terms/logger.ts";
import type { Disk } from "../../main/directory/disk.ts";
import { checkDefaultDirectory } from "../../main/directory/former-address.ts";
import { checkVolume } from "../../main/directory/volumes.ts";
import { resolveServerConfig } from "../../main/settings/server-config.ts";
import { loadSources } from "../../main/settings/sources/read-sources.ts";
import { readVersion } from "../../package/root.ts";
import { CliError } from "../../terminal/errors.ts";
import { type Flags, isSet } from "../../terminal/flags.ts";
import { printText } from "../../terminal/output/print.ts";
import { HAS_TERMINAL, statusOf } from "../../terminal/signals.ts";
import { storageError } from "../frame/storage-error.ts";

/** Runs until the server has ended; resolves to its exit status. */
export async function runServerCommand(text: string | undefined, flags: Flags): Promise<number> {
  if (isSet(flags, "version")) {
    const { ETCD_VERSION } = await import("../../api/etcd/maintenance/maintenance-service.ts");
    await printText(`etcd Version: ${ETCD_VERSION}\nSynod Version: ${readVersion()}\n`); // scripts parse the first line
    return 0;
  }
  const sources = { ...(await loadSources(text, flags)), version: readVersion(), workingDir: process.cwd() };
  const { config } = resolveServerConfig(sources);
  const { withMembers } = await import("./server-members.ts");
  const configFor = (disk: Disk, log: Logger) => withMembers(sources, config, disk, log);
  const { runServer } = await import("../../main/main.ts");
  const start = async () => {
    const dataDir = sources.layers.flatMap((layer) => layer.get("data_dir") ?? []).at(-1)?.value ?? "synod-data";
    const notes = [...sources.notes, ...checkVolume(String(dataDir), sources.workingDir)];
    checkDefaultDirectory(config, sources);
    return await runServer({ draft: config, configFor, notes, waitsForLock: sources.etcdFlags.size > 0 });
  };
  const server = await start().catch((error: unknown) => Promise.reject(startFailure(error, config)));
  let stopping = false;
  const onSignal = (signal: NodeJS.Signals): void => {
    if (stopping) {
      process.exit(statusOf(signal));
    }
    stopping = true;
    server.stop();
  };
  process.on("SIGINT", onSignal);
  process.on("SIGTERM", onSignal);
  process.on("SIGHUP", HAS_TERMINAL ? onSignal : () => server.reload());
  return (await server.closed).status;
}

/** Every address that the server listens on, with the name of its port. */
function listenersOf({ clientListen, paxosListen, plainListen, metricsListen, metricsTlsListen }: ServerConfig) {
  const ports = Object.entries({
    my_addr: clientListen,
    my_paxos: paxosListen,
    plain_listen: plainListen,
    metrics_listen: metricsListen,
    metrics_tls_listen: metricsTlsListen,
  });
  return ports.flatMap(([name, addresses]) => addresses.map((address) => ({ name, ...address })));
}

/** The address that a listen error is about, such as `my_addr 127.0.0.1:8000`. */
function settingOf(error: unknown, config: ServerConfig): string {
  const onPort = listenersOf(config).filter(({ port }) => port === fieldOf(error, "port"));
  const listener = onPort.find(({ host }) => host === fieldOf(error, "address")) ?? onPort[0];
  return listener === undefined ? "an address" : `${listener.name} ${joinAddress(listener.host, listener.port)}`;
}

/** The setting that a failed host lookup is about. */
function hostSettingOf(error: unknown, config: ServerConfig): string {
  const hostname = fieldOf(error, "hostname");
  const names = listenersOf(config).flatMap(({ name, host }) => (host === hostname ? [name] : []));
  return `${names.length === 0 ? "an address" : names.join(" and ")} '${String(hostname)}'`;
}

function fieldOf(error: unknown, name: string): unknown {
  return error instanceof Error ? Reflect.get(error, name) : undefined;
}

/** Turns the error of a failed start into one that names the setting to change. */
export function startFailure(error: unknown, config: ServerConfig): unknown {
  const failure = (message: string, hint: string) => new CliError(message, { exitCode: EXIT_STATUS.startup, hint, cause: error });
  const socket = listenersOf(config).find(({ host }) => socketPathOf(host) === (fieldOf(error, "address") ?? fieldOf(error, "path") ?? ""));
  if (socket !== undefined) {
    const isTaken = fieldOf(error, "code") === "EADDRINUSE";
    return failure(
      `${socket.name} ${socket.host} ${isTaken ? "is another program's socket, or another file" : "cannot be made"}`,
      isTaken ? "stopping that program, or another path" : "a path in a directory that exists, and that this user may write to",
    );
  }
  switch (fieldOf(error, "code")) {
    case "EADDRINUSE":
      return failure(
        `${settingOf(error, config)} is in use by another program`,
        "stopping that program (synod down, if synod up started it), or another port",
      );
    case "EADDRNOTAVAIL":
      return failure(
        `${settingOf(error, config)} does not belong to this machine`,
        "0.0.0.0 to listen on every interface, or an address that this machine has",
      );
    case "ENOTFOUND":
    case "EAI_AGAIN":
      return failure(
        `${hostSettingOf(error, config)} is a name that does not resolve here`,
        "an address or a name that this machine knows, or a name server that knows it",
      );
    // These concern a port: missing rights to a data directory arrive as a StorageFailure.
    case "EACCES":
    case "EPERM":
      return failure(`${settingOf(error, config)} may not be used by this user`, "a port above 1023");
    default:
      return storageError(error) ?? error;
  }
}
