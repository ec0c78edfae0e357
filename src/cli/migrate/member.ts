/** The member that is moved, as its flags describe it, and what the two stores each contribute to a move. */
import { resolve } from "node:path";
import { badArgument, type ConnectionOptions, type Flags } from "#client";
import { readVersion } from "../../main/package.js";
import type { Summary } from "../../offline/state-summary.js";
import type { ServerConfig } from "../../server/config.js";
import { resolveServerConfig } from "../../settings/server-config.js";
import { loadSources, type Sources } from "../../settings/sources/read-sources.js";
import { Folders } from "./folders.js";
import type { Move } from "./move.js";

export type Member = {
  readonly config: ServerConfig;
  /** The flags of its server, and those of this command. */
  readonly serverFlags: Flags;
  readonly flags: Flags;
  /** The flags of etcd that are set, in any of its ways. */
  readonly etcdFlags: Sources["etcdFlags"];
  /** Sentences about the flags that Synod ignores. */
  readonly notes: readonly string[];
  readonly folders: Folders;
};

/** A member of the running cluster. `address` is the one for peers. */
export type Peer = { readonly id: bigint; readonly name: string; readonly address: string; readonly clientUrls: readonly string[] };

/** The running cluster. It names the members, because --initial-cluster is often stale. */
export type Roster = { readonly clusterId: bigint; readonly own: Peer; readonly peers: readonly Peer[] };

/** A snapshot in etcd's format, which both stores write and read. */
export type Snapshot = { readonly path: string; readonly summary: Summary };

/** etcd or Synod. Each function rejects with what the operator must do. */
export type Store = {
  readonly name: "etcd" | "Synod";
  /** The command that starts a server. */
  readonly program: string;
  /** As the old store: checks that the files are those of the running member. */
  checkFiles(member: Member, roster: Roster): Promise<void>;
  /** As the new store: checks that a server would start. Gives a text that must be the same on all members. */
  checkStart(member: Member, roster: Roster): Promise<string>;
  /** Makes the folder `member` in `directory`, and tells what that holds. */
  build(member: Member, roster: Roster, snapshot: Snapshot, directory: string): Promise<Summary>;
  /** Whether a server holds the files, as far as this machine can tell. */
  holdsFiles(member: Member): Promise<boolean>;
  /**
   * How the files of the stopped server differ from `summary`, as a clause. It must count all that the server has logged, applied or not.
   * With `fencedAt`, an index of the log, the fence must have stood since.
   */
  changeSince(member: Member, summary: Summary, fencedAt?: number): Promise<string | undefined>;
};

export async function readMember(flags: Flags, serverFlags: Flags): Promise<Member> {
  const hint = "synod migrate check -- FLAGS\nwith the flags that this member's etcd is started with, or its --config-file";
  const sources = await loadSources(undefined, serverFlags);
  if (sources.etcdFlags.size === 0) {
    throw badArgument("the member's flags are missing", hint);
  }
  const { config } = resolveServerConfig({ ...sources, version: readVersion(), workingDir: process.cwd() });
  if (config.forceNewCluster === "true") {
    throw badArgument("--force-new-cluster would make this member a cluster of its own", "taking it out of the service's flags");
  }
  const walDir = sources.etcdFlags.get("wal-dir")?.text;
  return {
    config,
    serverFlags,
    flags,
    etcdFlags: sources.etcdFlags,
    notes: sources.notes,
    folders: new Folders(config.dataDir, walDir && resolve(walDir)),
  };
}

/** What a step works with. A step gives the lines to print, the last of which names the next step. */
export type Task = {
  readonly member: Member;
  readonly connection: ConnectionOptions;
  readonly from: Store;
  readonly to: Store;
  /** The latest move of this member, which may be one in the other direction. */
  readonly move: Move;
  readonly isDry: boolean;
  readonly commandFor: (step: string) => string;
};
