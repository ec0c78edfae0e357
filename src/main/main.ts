/**
 * A server that has its process to itself, as under `synod server`: it logs on stderr, takes an uncaught exception for a bug of its own,
 * and may kill the process. An embedded server must never do any of this.
 */

import type { ServerConfig } from "../core/server/terms/config.ts";
import type { Logger } from "../core/server/terms/logger.ts";
import { StorageFailure } from "../core/storage/storage-failure.ts";
import { NodeFileSystem } from "./adapters/node-file-system.ts";
import { NodeRandom } from "./adapters/node-random.ts";
import { assemble, type RunningServer } from "./assemble.ts";
import { type Disk, openDisk } from "./directory/disk.ts";
import { type StartServer, startRejoining } from "./directory/rejoin.ts";
import { openWhenFree } from "./directory/wait-for-lock.ts";
import { createLogger } from "./logger.ts";
import { StartupPort } from "./startup-port.ts";
import { Supervisor } from "./supervisor.ts";
import { reportToSystemd } from "./systemd.ts";
import { Credentials } from "./tls/credentials.ts";
import { provideSelfSigned } from "./tls/self-signed.ts";

/** The input of `runServer`. */
export type Start = {
  /** The configuration as far as it is known before the data directory is open. */
  readonly draft: ServerConfig;
  /** The final one. With etcd's flags, the directory's owner can change the Paxos address and the list of replicas. */
  readonly configFor: (disk: Disk, log: Logger) => Promise<ServerConfig>;
  /** Sentences to log about ignored flags and variables of etcd. */
  readonly notes: readonly string[];
  /** Whether to wait for a data directory that is in use, as etcd does. */
  readonly waitsForLock: boolean;
};

/**
 * Starts a server and resolves once it listens on both ports. Rejects with a StorageFailure if its data directory cannot be used, or with
 * the system's error if a port cannot. Nothing is held after a rejection.
 */
export async function runServer({ draft, configFor, notes, waitsForLock }: Start): Promise<RunningServer> {
  const supervisor = await Supervisor.find();
  const loggerFor = (config: ServerConfig) => supervisor?.logOver(createLogger(config), config) ?? createLogger(config);
  const early = loggerFor(draft);
  for (const note of notes) {
    early.log("warn", "etcd-flags", note);
  }
  const fileSystem = new NodeFileSystem();
  let log = early;
  const start: StartServer = async (via, onQuarantined) => {
    const startup = new StartupPort();
    const readCredentials = (): Credentials => {
      const read = new Credentials({ config: draft, random: new NodeRandom(), log: early });
      startup.open(draft, read);
      return read;
    };
    try {
      // A wrong file is refused before the data directory is made, unless the certificate is to be made in there.
      let credentials = draft.selfSigned === "true" ? undefined : readCredentials();
      if (credentials === undefined) {
        tryFormerCertificate(readCredentials);
      }
      const files = supervisor?.diskOver(fileSystem) ?? fileSystem;
      const open = (): Promise<Disk> => openDisk(draft, files, startup.report);
      const disk = await (waitsForLock && supervisor === null ? openWhenFree(open, early, startup.report) : open());
      let config: ServerConfig;
      try {
        config = await configFor(disk, early);
        config = via === null ? config : { ...config, replicas: [config.paxosAddress], join: [via] };
        await provideSelfSigned(config, early);
        credentials ??= readCredentials();
      } catch (error) {
        await disk.storage.close();
        throw error;
      }
      log = loggerFor(config);
      const hooks = { onProgress: startup.report, beforeListen: () => startup.close(), onStuck: endByForce, onQuarantined };
      return await assemble({ config, log, disk, credentials, supervisor, ...hooks });
    } finally {
      await startup.close();
    }
  };
  const server = await startRejoining({ start, fileSystem, dataDir: draft.dataDir, log: early });
  process.on("uncaughtException", server.fail);
  // A server of `synod up` is not the service that systemd started.
  const reporting = supervisor === null ? reportToSystemd(server, log) : server;
  return { ...reporting, closed: server.closed.finally(() => process.removeListener("uncaughtException", server.fail)) };
}

/** The self-signed certificate of an earlier start, if it is whole, serves the probes of this one. */
function tryFormerCertificate(openStartupPort: () => unknown): void {
  try {
    openStartupPort();
  } catch (error) {
    if (!(error instanceof StorageFailure)) {
      throw error;
    }
  }
}

/** A normal exit waits for Node's disk threads, so it would hang as long as the disk does. */
function endByForce(): void {
  process.kill(process.pid, "SIGKILL");
}
