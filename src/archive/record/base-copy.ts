/** Copies a snapshot into the archive piece by piece, so that it is never whole in memory, nor in the clear on a disk. */
import { createHash } from "node:crypto";
import { CliError, EXIT, StoreError } from "#client";
import { isBolt } from "../../etcd-file/bolt-reader.js";
import { type Extent, pieceName } from "../format/names.js";
import type { ManifestHeader } from "../format/object.js";
import { OBJECT_BYTES, type Put } from "./log-writer.js";
import type { Source } from "./source.js";

/** A base that lacks only its manifest. `bytes` is what it takes in the bucket. */
export type Copied = { readonly extent: Extent; readonly header: ManifestHeader; readonly bytes: number };

type Options = Pick<Extent, "timeline" | "writer"> & { readonly put: Put; readonly onProgress: (fileBytes: number) => void };

export async function copySnapshot(source: Source, { timeline, writer, put, onProgress }: Options): Promise<Copied> {
  const users = await source.users();
  const before = await source.read();
  const pieces: string[] = [];
  const total = { fileBytes: 0, bytes: 0 };
  let extent: Extent | undefined;
  const write = async (name: string, content: Uint8Array): Promise<void> => {
    const { checksum, bytes } = await put(name, { kind: "piece" }, content);
    pieces.push(checksum);
    total.bytes += bytes;
    total.fileBytes += content.length;
    onProgress(total.fileBytes);
  };
  // One piece is written while the next arrives.
  let writing = Promise.resolve();
  try {
    for await (const { content, revision } of piecesOf(source)) {
      if (extent === undefined) {
        await checkFormat(content);
        // The snapshot was taken between the two reads.
        const [first, last] = revision > 0 ? [revision, revision] : [before.revision, (await source.read()).revision];
        extent = { timeline, writer, first, last, timeMs: Date.now() };
      }
      await writing;
      writing = write(pieceName(extent, pieces.length + 1), content);
      writing.catch(() => "it is awaited later");
    }
  } finally {
    await writing;
  }
  return { extent: extent as Extent, header: { kind: "manifest", pieces, fileBytes: total.fileBytes, ...users }, bytes: total.bytes };
}

/** At least one piece, each valid while the next is filled. The last comes only if the snapshot matches its checksum. */
async function* piecesOf(source: Source): AsyncGenerator<{ readonly content: Uint8Array; readonly revision: number }> {
  const checksum = createHash("sha256");
  let [room, spare] = [Buffer.allocUnsafe(OBJECT_BYTES), Buffer.allocUnsafe(OBJECT_BYTES)];
  let filled = 0;
  let last = { header: { revision: 0 }, blob: new Uint8Array() as Uint8Array };
  for await (const response of source.snapshot()) {
    checksum.update(last.blob);
    last = response;
    for (let rest = response.blob; rest.length > 0; ) {
      if (filled === room.length) {
        yield { content: room, revision: response.header.revision };
        [room, spare, filled] = [spare, room, 0];
      }
      const taken = rest.subarray(0, room.length - filled);
      room.set(taken, filled);
      filled += taken.length;
      rest = rest.subarray(taken.length);
    }
  }
  if (!checksum.digest().equals(last.blob)) {
    throw new StoreError(`the snapshot of ${source.endpoint} does not match its checksum`, { code: "internal" });
  }
  yield { content: room.subarray(0, filled), revision: last.header.revision };
}

async function checkFormat(start: Uint8Array): Promise<void> {
  if (!(await isBolt(async (position, length) => start.subarray(position, position + length)))) {
    throw new CliError("this cluster's snapshots are not in etcd's format, which Synod has from level 10 on", {
      exitCode: EXIT.serverError,
      hint: "synod upgrade\nonce all servers run this release",
    });
  }
}
