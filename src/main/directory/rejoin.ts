/**
 * Lets a server that founded a second cluster join the first by itself, if no client has changed anything in it (PROTOCOL §4.8).
 * A disk takes one identity, so the server stops, sets its files aside and starts on new ones. It must never delete a file.
 */

import type { FileSystem } from "../../core/ports/file.ts";
import { EXIT_STATUS } from "../../core/server/lifecycle/exit-status.ts";
import type { Server } from "../../core/server/server.ts";
import { memberToJoin } from "../../core/server/start/start.ts";
import type { Logger } from "../../core/server/terms/logger.ts";
import { openStorage } from "../../core/storage/storage.ts";
import { NodeClock } from "../adapters/node-clock.ts";
import { NodeRandom } from "../adapters/node-random.ts";
import type { Ending, RunningServer } from "../assemble.ts";
import { findStore } from "./data-directory.ts";
import { OLD, replaceFiles } from "./force-new-cluster.ts";

/** Starts the server. With `via`, it joins the cluster of that member. */
export type StartServer = (via: string | null, onQuarantined: (server: Server) => void) => Promise<RunningServer>;

export type RejoinOptions = {
  readonly start: StartServer;
  readonly fileSystem: FileSystem;
  readonly dataDir: string;
  readonly log: Logger;
};

/** Starts the server, and returns a handle that outlasts its second start. */
export async function startRejoining(options: RejoinOptions): Promise<RunningServer> {
  const { start, log, dataDir } = options;
  let via: string | null = null;
  let isStopped = false;
  let current = await start(null, (server) => {
    via = memberToJoin(server);
    if (via !== null) {
      log.log("warn", "rejoining", `No client has written here, so this server joins ${via}. Its files go to ${OLD}-* in ${dataDir}.`);
      setImmediate(() => current.stop());
    }
  });
  const startAgain = async (ending: Ending): Promise<Ending> => {
    if (via === null || ending.failure !== null) {
      return ending;
    }
    await setAside(options);
    if (isStopped) {
      return ending;
    }
    current = await start(via, () => {});
    if (isStopped) {
      current.stop();
    }
    return current.closed;
  };
  const giveUp = (cause: unknown): Ending => {
    const failure = new Error(`The server could not start again to join ${via}: ${String(cause)}`, { cause });
    log.log("fatal", "rejoining", failure.message);
    return { status: EXIT_STATUS.startup, failure };
  };
  return {
    stop() {
      isStopped = true;
      current.stop();
    },
    fail: (error) => current.fail(error),
    reload: () => current.reload(),
    elect: () => current.elect(),
    awaitCoordinator: () => current.awaitCoordinator(),
    closed: current.closed.then(startAgain).catch(giveUp),
  };
}

async function setAside({ fileSystem, dataDir }: RejoinOptions): Promise<void> {
  const tools = { fileSystem, clock: new NodeClock(), random: new NodeRandom() };
  return replaceFiles(fileSystem, await findStore(fileSystem, dataDir, "flat"), async (directory) => {
    const storage = await openStorage({ ...tools, directory, ballastBytes: 0, onFailure: () => {} }); // the next start checks the files
    await storage.close();
  });
}
