/**
 * A data directory as etcd and its scripts see it (docs/internals/storage.md §1). The store's files are in the folder `member`, or flat in
 * the directory itself. Either way a plain file stands where etcd needs a folder, so that etcd cannot start there with an empty store.
 */

import { codeOf } from "../../base/errors.ts";
import type { FileSystem } from "../../core/ports/file.ts";
import type { ServerConfig } from "../../core/server/terms/config.ts";
import { BALLAST_FILE, END_NOTE_FILE, writeAt } from "../../core/storage/directory/layout.ts";
import { failureOfPlace, StorageFailure, unlessDamaged } from "../../core/storage/storage-failure.ts";
import { DATA_DIR_PARENT, directoryNameOf } from "../settings/server-config.ts";

export const MEMBER = "member";
/** Shows that a flat directory has had the file `member`, so that a script that deletes it to wipe the server is noticed. */
const EXPECTED = "member.expected";
/** The same for the guards `snap` and `wal` in the folder `member`. */
export const GUARDS_EXPECTED = "snap.expected";
/** Present while `synod migrate` exchanges the files of the two stores. */
export const SWITCHING = "member.switching";
/** In the folder `member` that `synod migrate` makes for etcd. It tells those files from a restore that is meant for Synod. */
export const MOVED_TO_ETCD = "moved-to-etcd";
/** Names that appear only beside a store, and after it. */
const SIGN_OF_FORMER_STORE = /^((member|snap)\.expected|force-new-cluster\.used|before-force-\d+)$/;
const SIGN_OF_STORE = /^(synod-(format|unfinished)|wal-\d{8,}\.log|snapshot-\d{16}\.snap|forced\.(built|cleared))$/;
const GUARD_TEXT =
  "This is a data directory of Synod. This file keeps etcd from starting on it with an empty store.\n" +
  "It holds no data: those are in the files beside it.\n";

type Layout = ServerConfig["dataLayout"];

/** The names in a folder; null for a plain file, undefined if there is nothing. */
export async function namesIn(fileSystem: FileSystem, path: string): Promise<readonly string[] | null | undefined> {
  try {
    return await fileSystem.list(path);
  } catch (error) {
    if (codeOf(error) !== "ENOENT" && codeOf(error) !== "ENOTDIR") {
      throw failureOfPlace(error, path, "read the data directory");
    }
    return codeOf(error) === "ENOTDIR" ? null : undefined;
  }
}

export function holdsStore(names: readonly string[] | null | undefined): boolean {
  return names?.some((name) => SIGN_OF_STORE.test(name)) === true;
}

/** Whether a name in a flat directory belongs to its store, beside `member`. */
export function isOfFlatStore(name: string): boolean {
  return SIGN_OF_STORE.test(name) || isSignOfFormerStore(name);
}

/** The folder of the store's files. `layout` counts only for a new directory. */
export async function findStore(fileSystem: FileSystem, dataDir: string, layout: Layout): Promise<string> {
  const member = `${dataDir}/${MEMBER}`;
  // Damage stops only those who go on to read there. In a flat directory, `member` holds no data.
  const listed = (path: string) => unlessDamaged(path, "read the data directory", () => namesIn(fileSystem, path));
  const [outer, inner] = [await listed(dataDir), await listed(member)];
  if (holdsStore(outer) && holdsStore(inner)) {
    throw new StorageFailure("foreign", `this directory holds two stores of Synod, one of them in ${MEMBER}/`, {
      path: dataDir,
      remedy: `Nothing was changed. To use the one in ${MEMBER}/, move all other files away. To use the other, move ${MEMBER}/ away.`,
    });
  }
  return !holdsStore(outer) && inner !== null && (layout === "member" || outer?.includes(MEMBER)) ? member : dataDir;
}

/** Throws if the directory is not what its operator takes it for: a wipe has missed the data, or the path is one level off. */
export async function refuseMistaken(fileSystem: FileSystem, { dataDir, paxosAddress }: ServerConfig): Promise<void> {
  const inside = (name: string) => namesIn(fileSystem, `${dataDir}/${name}`);
  const refuse = (problem: string, remedy: string): never => {
    throw new StorageFailure("foreign", problem, { path: dataDir, remedy });
  };
  const names = await namesIn(fileSystem, dataDir);
  if (names?.includes(SWITCHING)) {
    refuse("`synod migrate` was interrupted while it switched the files", "Run that step again.");
  } else if (holdsStore(names) && names?.includes(EXPECTED) && !names.includes(MEMBER)) {
    const remedy = `To wipe this server, empty the whole directory. To go on with its data, delete ${dataDir}/${EXPECTED}.`;
    refuse(`${MEMBER} was deleted, but this directory has its data outside it`, remedy);
  } else if (!holdsStore(await inside(MEMBER)) && holdsStore(await inside(`${MEMBER}/${MEMBER}`))) {
    refuse(
      `its store lies one level too deep, in ${MEMBER}/${MEMBER}`,
      `Move the files of that folder into ${dataDir}/${MEMBER}, and delete it.`,
    );
  } else if (!names || holdsStore(names) || (await inside(MEMBER))?.length) {
    return;
  } else if ((await inside("snap"))?.includes("db")) {
    refuse(`this is the folder ${MEMBER} of a data directory of etcd`, "Name the directory above it.");
  }
  // The folder of `synod up`, and this server's default directory.
  for (const inner of ["data", directoryNameOf(paxosAddress), `${DATA_DIR_PARENT}/${directoryNameOf(paxosAddress)}`]) {
    if (holdsStore(await inside(inner)) || holdsStore(await inside(`${inner}/${MEMBER}`))) {
      refuse("not a data directory of Synod, but it holds one", `Name ${dataDir}/${inner}, or move that away.`);
    }
  }
}

/** Throws if `store` has its guards without its data, as after a copy for etcd, or its data without its guards, as after a wipe for etcd. */
export async function refusePartial(fileSystem: FileSystem, dataDir: string, store: string): Promise<void> {
  const names = (await namesIn(fileSystem, store)) ?? [];
  if (!holdsStore(names)) {
    const remains = [...(await remainsIn(fileSystem, dataDir)), ...(await remainsIn(fileSystem, dataDir, `${MEMBER}/`))];
    if (remains.length > 0) {
      throw new StorageFailure("foreign", `this directory has only parts of a store that hold no data: ${remains.join(", ")}`, {
        path: dataDir,
        remedy:
          "Nothing was changed. Synod keeps its data in the files synod-format, wal-*.log and snapshot-*.snap beside these. " +
          "If this is a copy, copy the whole data directory, or restore a backup. To start without data, delete these parts.",
      });
    }
  } else if (names.includes(GUARDS_EXPECTED) && !names.includes("snap") && !names.includes("wal")) {
    throw new StorageFailure("foreign", "snap and wal were deleted, but Synod has its data beside them", {
      path: store,
      remedy: `To wipe this server, delete all of ${store}. To go on with its data, delete ${store}/${GUARDS_EXPECTED}.`,
    });
  }
}

/** What a store has left in `folder` of the directory. A folder `snap` is etcd's, and so is the `wal` beside it. */
async function remainsIn(fileSystem: FileSystem, dataDir: string, folder = ""): Promise<readonly string[]> {
  const inside = (name: string) => namesIn(fileSystem, `${dataDir}/${folder}${name}`);
  const [names, member, snap, wal] = [await inside("."), await inside(MEMBER), await inside("snap"), await inside("wal")];
  const guards = [member === null && MEMBER, snap === null && "snap", folder !== "" && !snap && wal?.length === 0 && "wal"];
  return (names ?? []).filter((name) => guards.includes(name) || isSignOfFormerStore(name)).map((name) => folder + name);
}

/** Guards a store in `member`. k3s and RKE2 take the folder `wal` as the sign that a server has started before. */
export async function guardMember(fileSystem: FileSystem, store: string): Promise<void> {
  await makeGuard(fileSystem, store, "snap");
  await fileSystem.makeDirectory(`${store}/wal`);
  await makeGuard(fileSystem, store, GUARDS_EXPECTED);
}

/** Guards the store of `dataDir`, which must exist already: older releases take the files of a flat one only beside their own. */
export async function guard(fileSystem: FileSystem, dataDir: string, store: string, layout: Layout = "flat"): Promise<void> {
  if (store !== dataDir) {
    return guardMember(fileSystem, store);
  }
  await makeGuard(fileSystem, dataDir, MEMBER);
  if (layout === "member") {
    await makeGuard(fileSystem, dataDir, EXPECTED);
  }
}

async function makeGuard(fileSystem: FileSystem, directory: string, name: string): Promise<void> {
  const path = `${directory}/${name}`;
  if (await namesIn(fileSystem, path)) {
    throw new Error(`${path} is a folder: move it away`);
  }
  if (!(await fileSystem.list(directory)).includes(name)) {
    const file = await fileSystem.open(path, { mode: "create", durable: false });
    await writeAt(file, 0, Buffer.from(GUARD_TEXT)).finally(() => file.close());
    await fileSystem.syncDirectory(directory);
  }
}

function isSignOfFormerStore(name: string): boolean {
  return name === BALLAST_FILE || name === END_NOTE_FILE || SIGN_OF_FORMER_STORE.test(name);
}
