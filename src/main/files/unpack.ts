/**
 * Opens a backup as people have it: in gzip or zip, or from a pipe. Its readers need random access, so it is copied to a temporary file.
 * That file has no name, and so is gone with the process, however that ends.
 */
import { randomUUID } from "node:crypto";
import { stat } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createGunzip } from "node:zlib";
import { codeOf } from "../../base/errors.ts";
import { formatBytes } from "../../base/quantities.ts";
import { isBolt } from "../../core/etcd-file/bolt-reader.ts";
import { notABackup } from "../../core/offline/backup-file.ts";
import type { File, FileSystem } from "../../core/ports/file.ts";
import { writeAt } from "../../core/storage/directory/layout.ts";
import { isMarked } from "../../core/storage/snapshots/snapshot-file.ts";
import { StorageFailure } from "../../core/storage/storage-failure.ts";
import { piecesOf, piecesOfPipe, through } from "./pieces.ts";

/** A few bytes of gzip can hold any amount. A temporary file takes at most this much, and at most half of its disk's free space. */
const TEMPORARY_BYTES_MAX = 64 * 1024 ** 3;
/** Such as gzip in a zip archive. An archive can hold itself. */
const LAYERS_MAX = 2;
/** Enough to tell all forms apart. */
const HEAD_BYTES = 512;

/** Forms that are only named: their first bytes in hexadecimal, their name, and the command that unpacks them. */
const OTHER_FORMS: ReadonlyArray<readonly [head: RegExp, name: string, command: string]> = [
  [/^.{514}7573746172/, "a tar archive", "tar -xf FILE"],
  [/^fd377a585a00/, "compressed with xz", "xz -dc FILE > snapshot.db"],
  [/^(28b52ffd|5.2a4d18)/, "compressed with zstd", "zstd -dc FILE > snapshot.db"],
  [/^425a683[1-9]/, "compressed with bzip2", "bzip2 -dc FILE > snapshot.db"],
  [/^04224d18/, "compressed with lz4", "lz4 -dc FILE > snapshot.db"],
  [/^377abcaf271c/, "a 7z archive", "7z x FILE"],
  [/^526172211a07/, "a rar archive", "unrar x FILE"],
];
const COMMAND_OF = { gzip: "gzip -dc FILE > snapshot.db", zip: "unzip FILE" } as const;

type Packing = "gzip" | "zip";
export type UnpackOptions = { readonly fileSystem: FileSystem; readonly path: string; readonly onUnpacked?: (bytes: number) => void };
/** `layers`: what was taken off so far, the outermost first. */
type Source = UnpackOptions & { readonly layers: readonly (Packing | "pipe")[] };

/** The backup itself. `path` is absolute, or "stdin". Rejects with a StorageFailure, MalformedBytes, or an error of the file. */
export async function openUnpacked(options: UnpackOptions): Promise<File> {
  const { fileSystem, path } = options;
  const pipe = await pipeAt(path);
  let source: Source = { ...options, layers: pipe === undefined ? [] : ["pipe"] };
  let file =
    pipe === undefined ? await fileSystem.open(path, { mode: "read", durable: false, mayBlock: true }) : await copyOf(pipe, source);
  for (let left = LAYERS_MAX; left > 0; left--) {
    const outer = file;
    try {
      const packing = await packingOf(outer, source);
      if (packing === null) {
        break;
      }
      const content = packing === "gzip" ? through(piecesOf(outer), createGunzip) : await (await import("./zip.ts")).onlyFileOf(outer);
      if (typeof content === "string") {
        throw packedOtherwise(source, content, COMMAND_OF.zip);
      }
      source = { ...source, layers: [...source.layers, packing] };
      file = await copyOf(content, source);
    } catch (error) {
      await outer.close();
      throw error;
    }
    await outer.close();
  }
  return file;
}

async function pipeAt(path: string): Promise<AsyncIterable<Uint8Array> | undefined> {
  if (path === "stdin") {
    return process.stdin;
  }
  const found = await stat(path);
  return found.isFIFO() || found.isCharacterDevice() ? piecesOfPipe(path) : undefined;
}

/** Null for a backup. A file that was not copied may be one with a damaged head, so its reader judges it. */
async function packingOf(file: File, source: Source): Promise<Packing | null> {
  if ((await isBolt((position, length) => file.read(position, length))) || (await isMarked(file))) {
    return null;
  }
  const head = Buffer.from(await file.read(0, HEAD_BYTES)).toString("hex");
  const [, name, command] = OTHER_FORMS.find(([pattern]) => pattern.test(head)) ?? [];
  if (name !== undefined && command !== undefined) {
    throw packedOtherwise(source, name, command);
  }
  const packing = head.startsWith("1f8b08") ? "gzip" : /^504b(0304|0506)/.test(head) ? "zip" : null;
  if (packing === null && source.layers.length > 0) {
    throw head === "" ? nothingIn(source) : notABackup(source.path);
  }
  return packing;
}

/** Stops as soon as the first bytes show that the rest is of no use. */
async function copyOf(pieces: AsyncIterable<Uint8Array>, source: Source): Promise<File> {
  const { file, bytesMax } = await temporaryFile(source);
  try {
    let bytes = 0;
    for await (const piece of pieces) {
      if (bytes + piece.length > bytesMax) {
        throw noRoom(source, `it needs more than the ${formatBytes(bytesMax)} that a temporary file may take in ${tmpdir()}`);
      }
      await writeAt(file, bytes, piece).catch((error: unknown) => Promise.reject(unwritable(source, error)));
      if (bytes < HEAD_BYTES && bytes + piece.length >= HEAD_BYTES) {
        await packingOf(file, source);
      }
      bytes += piece.length;
      source.onUnpacked?.(bytes);
    }
    return file;
  } catch (error) {
    await file.close();
    throw error;
  }
}

async function temporaryFile(source: Source): Promise<{ readonly file: File; readonly bytesMax: number }> {
  const { fileSystem } = source;
  const path = join(tmpdir(), `synod-${randomUUID()}`);
  try {
    const bytesMax = Math.min(TEMPORARY_BYTES_MAX, (await fileSystem.freeBytes(tmpdir())) / 2);
    const file = await fileSystem.open(path, { mode: "create", durable: false });
    await fileSystem.remove(path);
    return { file, bytesMax };
  } catch (error) {
    throw unwritable(source, error);
  }
}

function unwritable(source: Source, error: unknown): StorageFailure {
  return noRoom(source, `it needs a temporary file, and none can be written in ${tmpdir()} (${codeOf(error)})`);
}

function noRoom({ path, layers }: Source, finding: string): StorageFailure {
  const [outermost = "pipe"] = layers;
  const byHand = outermost === "pipe" ? "save it as a plain file" : `unpack it: ${typed(COMMAND_OF[outermost], path)}`;
  return new StorageFailure("foreign", finding, { path, remedy: `Set TMPDIR to a directory with room, or ${byHand}` });
}

function nothingIn({ path, layers }: Source): StorageFailure {
  const remedy = layers[0] === "pipe" ? "Check the command that writes to the pipe." : "Use another backup.";
  return new StorageFailure("foreign", "it holds no data", { path, remedy });
}

/** tar takes off gzip by itself. Otherwise the outermost layer has to go first. */
function packedOtherwise({ path, layers }: Source, name: string, command: string): StorageFailure {
  const [outermost] = layers;
  const isAtOnce = outermost === undefined || (outermost === "gzip" && command.startsWith("tar"));
  const remedy =
    outermost === "pipe"
      ? `Save it as FILE, run \`${command}\`, and pass the file that this makes.`
      : `${typed(isAtOnce ? command : COMMAND_OF[outermost], path)}\nThen pass the file that this makes.`;
  return new StorageFailure("foreign", `this is ${name}, which has to be unpacked first`, { path, remedy });
}

function typed(command: string, path: string): string {
  return command.replace("FILE", () => (/^[\w./+-]+$/.test(path) ? path : `'${path.replaceAll("'", "'\\''")}'`));
}
