/** Makes the new store's files from a snapshot of the running one: as a trial, and again behind the fence. */
import { createHash } from "node:crypto";
import { join } from "node:path";
import { counted } from "../../base/quantities.ts";
import type { Caller } from "../../client/calls/caller.ts";
import { snapshotBlobs } from "../../connect/snapshot-stream.ts";
import { differenceOf, type Summary, summaryOfFile } from "../../core/offline/state-summary.ts";
import { NodeFileSystem } from "../../main/adapters/node-file-system.ts";
import { hexId, type Inventory, revisionOf, saveInventory, takeInventory } from "../../mirror/inventory.ts";
import { refusal } from "../../terminal/errors.ts";
import { progressLine } from "../../terminal/output/progress.ts";
import { type Pieces, save } from "../../terminal/output/save.ts";
import { syncPath } from "../../terminal/output/whole-file.ts";
import { reach, type Source } from "./cluster.ts";
import { checkSpace, remove, syncAll } from "./files.ts";
import { marksOf } from "./marks.ts";
import type { Converted, Copy, Findings, Move } from "./move.ts";
import type { Built, Roster, Snapshot, Task } from "./task.ts";

/** Makes `new` and `keys` in the folder. */
export async function convert(task: Task, source: Source, folder: string): Promise<Converted & Omit<Built, "summary">> {
  const { caller, roster } = source;
  const [path, keys] = [join(folder, "snapshot.db"), join(folder, "keys")];
  const download = async (server: Caller): Promise<Summary> => {
    await saveSnapshot(path, snapshotBlobs(server, { onSize: (bytes) => checkSpace(folder, 2 * bytes) }));
    return await summaryOfFile(new NodeFileSystem(), path, progressLine("Reading"));
  };
  remove(join(folder, "new"));
  remove(keys);
  try {
    const own = await download(caller);
    await saveKeys(source, keys, own.keyCount);
    await using donor = task.from.name === "etcd" ? await donorOf(source) : undefined;
    const made = donor === undefined ? own : await download(donor);
    return { own, made, ...(await buildFrom(task, roster, { path, summary: made }, folder)) };
  } finally {
    remove(path);
  }
}

/** First removes what a killed step has left, which may take the room. So the draft has a fixed name. */
export async function saveSnapshot(path: string, pieces: Pieces): Promise<void> {
  const draft = `${path}.part`;
  remove(path);
  remove(draft);
  await save(path, pieces, { existing: "replace", draft });
}

/** Makes `new` in the folder. The fingerprint that it gives is short, for people, and also covers the members. */
export async function buildFrom({ member, to }: Task, roster: Roster, snapshot: Snapshot, folder: string): Promise<Omit<Built, "summary">> {
  remove(join(folder, "new"));
  const { summary, differences, fingerprint } = await to.build(member, roster, snapshot, join(folder, "new"));
  const fault = differenceOf(snapshot.summary, summary);
  if (fault !== undefined) {
    throw refusal(`the copy for ${to.name} is not the same as the snapshot: ${fault}`, "reporting this as a bug");
  }
  const founding = [fingerprint, ...roster.peers.map(({ address }) => address)].join();
  return { differences, fingerprint: createHash("sha256").update(founding).digest("hex").slice(0, 8) };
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
async function donorOf(source: Source): Promise<Caller | undefined> {
  const { own, peers } = source.roster;
  const [first = own] = peers;
  return first === own ? undefined : await reach(source, first);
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
