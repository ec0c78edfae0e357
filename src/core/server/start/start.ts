/** The way from an open data directory to a server, for production and for the simulator. */

import { fingerprintOf } from "../../../paxos/membership/restored.ts";
import { isSecondStore } from "../../../paxos/safety/quarantine.ts";
import { durableDecided } from "../../../paxos/terms/record.ts";
import { onlyRoot } from "../../kv/auth/listing.ts";
import type { KvStore } from "../../kv/kv-store.ts";
import type { SessionLimits } from "../../kv/sessions/session-table.ts";
import { SnapshotFailure, SnapshotNewer, SnapshotTorn } from "../../kv/snapshot/snapshot-format.ts";
import { Store } from "../../kv/store.ts";
import type { Storage } from "../../storage/storage.ts";
import { REMEDY_CORRUPT, StorageFailure } from "../../storage/storage-failure.ts";
import { loadingText, replayText } from "../knowledge.ts";
import { loadStore } from "../lifecycle/load-store.ts";
import { Server } from "../server.ts";
import type { ServerConfig } from "../terms/config.ts";
import type { Logger } from "../terms/logger.ts";
import type { ServerOptions } from "../terms/server-options.ts";
import { awaitsMembers, checkDirectory, withFounders, withSpellings } from "./directory-checks.ts";
import type { EarlyReplay } from "./early-replay.ts";
import { jumpOf } from "./founding-jump.ts";
import { replayStored } from "./replay.ts";
import { revisionSkip } from "./revision-skip.ts";

const REMEDY_TORN =
  "No key is lost. If the other servers serve without this one (see `synod status`), set its data directory aside and start it with an " +
  "empty one. If they cannot, or there are no others, stop all and run `synod recover` on their directories, this one included.";

export type StartOptions = Omit<ServerOptions, "storage" | "durable" | "store" | "restore" | "jump"> & {
  readonly storage: Storage;
  readonly sessions?: SessionLimits;
  /** It has followed the opening of `storage`. */
  readonly replay?: EarlyReplay;
  /** Told at each stage of loading the state how to ask for its progress. */
  readonly onProgress?: (progress: () => string) => void;
};

/**
 * Checks the directory. Loads the newest snapshot and replays the old part of the log, unless `replay` has. `server.start` applies the rest.
 * `config` names the founders of a restored directory. Rejects with a StorageFailure, and leaves the storage open.
 */
export async function loadServer({
  onProgress,
  replay,
  ...options
}: StartOptions): Promise<{ readonly server: Server; readonly config: ServerConfig }> {
  const { storage, log, sessions } = options;
  const { durable } = storage;
  const config = withFounders(withSpellings(options.config, durable), durable);
  checkDirectory(durable, config);
  logStart(config, storage, log);
  if (awaitsMembers(durable, config)) {
    const others = `${config.join.join(", ")}, which its settings list`;
    log.log("warn", "configuration", `This server is the only member of its cluster, and serves without ${others}, until they join.`);
  }
  const restore = Store.restore.bind(null, sessions); // a closure would share its scope with `store`, and keep it alive
  const store = replay?.take(durable) ?? (await loadState(options, onProgress));
  if (fingerprintOf(durable) !== undefined && (config.rootPassword ?? config.rootPasswordFile) !== null) {
    const outcome = store.auth.isEnabled
      ? "Root keeps the password that it had there."
      : "Authentication is disabled: run `synod user add root` and `synod auth enable` with --secret-file.";
    log.log("warn", "configuration", `The root password is not used, because a restored cluster has the users of its snapshot. ${outcome}`);
  }
  const wallMillis = options.clock.wallMillis();
  const jump = jumpOf(durable, store.revision, wallMillis);
  const { warning } = revisionSkip(wallMillis, store.revision);
  if (jump !== undefined && warning !== null) {
    log.log("warn", "recovery", warning);
  }
  return { server: new Server({ ...options, config, durable, store, restore, jump }), config };
}

async function loadState(options: StartOptions, onProgress: StartOptions["onProgress"]): Promise<KvStore> {
  const { storage, sessions, config } = options;
  const { durable, snapshots } = storage;
  onProgress?.(() => loadingText(durable.snapshot?.index ?? 0));
  const store =
    durable.snapshot === null
      ? Store.empty(sessions)
      : await loadStore(snapshots, durable.snapshot, Store.restore(sessions), options).catch((error) =>
          refuseSnapshot(error, config.dataDir),
        );
  onProgress?.(() => replayText(store, durableDecided(durable)));
  await replayStored(store, storage, config.dataDir, options);
  return store;
}

/** A server does not mend torn sessions: their replies are lost, so its state would differ from that of the others at the same slot. */
function refuseSnapshot(cause: unknown, path: string): never {
  if (cause instanceof SnapshotNewer) {
    throw new StorageFailure("newer-format", cause.message, { path, remedy: "Start the version of Synod that wrote it.", cause });
  }
  const remedy = cause instanceof SnapshotTorn ? REMEDY_TORN : REMEDY_CORRUPT;
  throw cause instanceof SnapshotFailure ? new StorageFailure("corrupt", cause.message, { path, remedy, cause }) : cause;
}

/** Logs the state that the server starts with, and any warnings. */
function logStart(config: ServerConfig, storage: Storage, log: Logger): void {
  const { durable, isNew } = storage;
  if (isNew) {
    // This is only logged: it is normal in a new cluster, and a server that lost its disk learns that from the others (`blocked`).
    log.log("warn", "empty-data-directory", `This server starts with an empty data directory: ${config.dataDir}.`);
  }
  for (const text of config.warnings) {
    log.log("warn", "configuration", text);
  }
  for (const text of storage.warnings) {
    log.log("warn", "recovery", text);
  }
  const snapshot = durable.snapshot?.index ?? 0;
  log.log("info", "starting", `Synod ${config.version} starts on ${config.dataDir}.`, {
    boot: durable.boot,
    replica: durable.replica,
    snapshot,
    entries: durable.accepted.size + durable.learned.size,
  });
}

/** The member that claims this second store; null if there is none, or if the store may hold something that a client was promised. */
export function memberToJoin({ replicaState, store }: Server): string | null {
  const { founding, beginning, durable } = replicaState;
  const origin = durable.trimmedConfiguration?.origin;
  const hasFirstUsers = store.auth.isUnused || (origin !== undefined && store.auth.revision === onlyRoot(origin).revision);
  // Until the log of earlier lives is applied, the store does not show what they acknowledged.
  const isUntouched = store.appliedSlot >= beginning.held && store.revision === 1 && store.leases.size === 0 && hasFirstUsers;
  return isSecondStore(replicaState) && isUntouched ? (founding.joining?.via ?? null) : null;
}
