/** Makes the new store's files from a snapshot of the running one: as a trial, and again behind the fence. */
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { counted } from "../../base/quantities.js";
import { Caller } from "../../client/calls/caller.js";
import { StoreError } from "../../client/error.js";
import { KV } from "../../client/wire/etcd.js";
import { differenceOf, type Summary, summaryOfFile } from "../../core/offline/state-summary.js";
import { NodeFileSystem } from "../../main/adapters/node-file-system.js";
import { refusal } from "../../terminal/errors.js";
import { progressLine } from "../../terminal/output/progress.js";
import { syncPath } from "../../terminal/output/whole-file.js";
import type { ConnectionOptions } from "../common/connect/options.js";
import { hexId, type Inventory, revisionOf, saveInventory, takeInventory } from "../compare/inventory.js";
import { snapshotBlobs } from "../snapshot/save.js";
import type { Difference } from "./differences.js";
import { checkSpace, remove, syncAll } from "./files.js";
import { marksOf } from "./marks.js";
import type { Converted, Copy, Findings, Move } from "./move.js";
import type { Roster, Snapshot, Task } from "./task.js";

/** The old store, through this member. */
export type Source = { readonly connection: ConnectionOptions; readonly caller: Caller; readonly roster: Roster };

/** Makes `new` and `keys` in the folder. */
export async function convert(task: Task, source: Source, folder: string): Promise<Converted & { differences: readonly Difference[] }> {
  const { caller, roster } = source;
  const [path, keys] = [join(folder, "snapshot.db"), join(folder, "keys")];
  const download = async (server: Caller): Promise<Summary> => {
    remove(path);
    await writeFile(path, snapshotBlobs(server, { onSize: (bytes) => checkSpace(folder, 2 * bytes) }), { mode: 0o600, flag: "wx" });
    return await summaryOfFile(new NodeFileSystem(), path, progressLine("Reading"));
  };
  remove(join(folder, "new"));
  remove(keys);
  try {
    const own = await download(caller);
    await saveKeys(source, keys, own.keyCount);
    await using donor = task.from.name === "etcd" ? await donorOf(source) : undefined;
    const made = donor === undefined ? own : await download(donor);
    return { own, made, differences: await buildFrom(task, roster, { path, summary: made }, folder) };
  } finally {
    remove(path);
  }
}

/** Makes `new` in the folder. Gives what the new store would drop of it. */
export async function buildFrom({ member, to }: Task, roster: Roster, snapshot: Snapshot, folder: string): Promise<readonly Difference[]> {
  remove(join(folder, "new"));
  const { summary, differences } = await to.build(member, roster, snapshot, join(folder, "new"));
  const fault = differenceOf(snapshot.summary, summary);
  if (fault !== undefined) {
    throw refusal(`the copy for ${to.name} is not the same as the snapshot: ${fault}`, "reporting this as a bug");
  }
  return differences;
}

/** Makes the copy durable, and only then records that it is whole. */
export function keepCopy(
  { member }: Task,
  move: Move,
  record: Findings,
  made: Omit<Copy, "clusterId" | "peers" | "walDir"> & { roster: Roster },
): void {
  const { roster, ...copy } = made;
  syncAll(move.path("new"));
  syncPath(move.path("keys"));
  const peers = roster.peers.map(({ name, address, clientUrls }) => ({ name, address, clientUrls }));
  move.save({ ...record, copy: { ...copy, clusterId: String(roster.clusterId), peers, walDir: member.folders.walDir } });
}

export function describe({ keyCount: count, revision }: Summary): string {
  return `${counted(count, "key")} at revision ${revision}`;
}

/**
 * The first member, unless that is this one or cannot be reached. All take its snapshot, because founders need the same bytes, and
 * healthy members of etcd can differ: before 3.5, each hashed a new password with a salt of its own.
 */
async function donorOf({ connection, roster: { clusterId, own, peers } }: Source): Promise<Caller | undefined> {
  const [first = own] = peers;
  for (const url of first === own ? [] : first.clientUrls) {
    const caller = new Caller([url], { ...connection, waitForStartMs: 0 });
    // The read also makes it catch up.
    const answer = await caller
      .read(KV.range, { key: Uint8Array.of(0), countOnly: true })
      .catch((error: unknown) => (error instanceof StoreError ? undefined : Promise.reject(error)));
    if (answer?.header.memberId === first.id && answer.header.clusterId === clusterId) {
      return caller;
    }
    await caller.close();
  }
  return undefined;
}

/** Reads the keys as a client does, so that `verify` relies on no code that has made the copy. */
async function saveKeys({ caller, roster }: Source, path: string, total: number): Promise<void> {
  const inventory = await takeInventory(caller, "", await revisionOf(caller, ""));
  const marks = (await marksOf(caller, roster)).map(hexId);
  const leases = Object.fromEntries(Object.entries(inventory.leases).filter(([id]) => !marks.includes(id)));
  const onProgress = progressLine("Recording keys");
  async function* items(): Inventory["items"] {
    let count = 0;
    for await (const item of inventory.items) {
      onProgress(++count, total);
      // etcd can have keys whose lease is gone. Synod's copy of them has none.
      yield item.lease in inventory.leases ? item : { ...item, lease: "0" };
    }
  }
  await saveInventory({ ...inventory, leases, items: items() }, path);
}
