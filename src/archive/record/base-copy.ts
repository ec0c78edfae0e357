/** Copies a snapshot into the archive piece by piece, so that it is never whole in memory, nor in the clear on a disk. */
import { StoreError } from "../../client/error.ts";
import { verified } from "../../connect/snapshot-stream.ts";
import { type Source, whileAlive } from "../../follow/cluster.ts";
import { type Extent, pieceName } from "../format/names.ts";
import { hasAuth, type ManifestHeader } from "../format/object.ts";
import type { ArchiveClock } from "./clock.ts";
import type { ObjectWriter } from "./object-writer.ts";

/** A base that lacks only its manifest. */
export type Copied = { readonly extent: Extent; readonly header: ManifestHeader & { readonly pieceBytes: readonly number[] } };

export type CopyOptions = {
  readonly timeline: string;
  readonly clock: ArchiveClock;
  readonly objects: ObjectWriter;
  readonly objectBytes: number;
  /** Called before the first piece is written. */
  readonly onBegin: (extent: Extent) => void;
  readonly onProgress: (fileBytes: number) => void;
};

export async function copySnapshot(source: Source, options: CopyOptions): Promise<Copied> {
  const read = () => whileAlive(source, () => source.read());
  const { version } = await whileAlive(source, () => source.users());
  const before = await read();
  const users = { authRevision: Math.floor(version / 2), hasAuth: hasAuth(version) };
  const header = { kind: "manifest" as const, pieces: [] as string[], pieceBytes: [] as number[], fileBytes: 0, ...users };
  let extent: Extent | undefined;
  const write = async (name: string, content: Uint8Array): Promise<void> => {
    const { checksum, bytes } = await options.objects.put(name, { kind: "piece" }, [content]);
    header.pieces.push(checksum);
    header.pieceBytes.push(bytes);
    header.fileBytes += content.length;
    options.onProgress(header.fileBytes);
  };
  // One piece is written while the next arrives.
  let writing = Promise.resolve();
  try {
    for await (const { content, revision } of piecesOf(source, options.objectBytes)) {
      if (extent === undefined) {
        // The snapshot was taken between the two reads.
        const [first, last] = revision > 0 ? [revision, revision] : [before.revision, (await read()).revision];
        const { writer, timeMs } = options.clock.now();
        extent = { timeline: options.timeline, writer, first, last, timeMs };
        options.onBegin(extent);
      }
      await writing;
      writing = write(pieceName(extent, header.pieces.length + 1), content);
      writing.catch(() => "it is awaited later");
    }
  } finally {
    await writing;
  }
  return { extent: extent as Extent, header };
}

/** At least one piece, each valid while the next is filled. The last comes only if the snapshot matches its checksum. */
async function* piecesOf(source: Source, pieceBytes: number): AsyncGenerator<{ readonly content: Uint8Array; readonly revision: number }> {
  let [room, spare] = [Buffer.allocUnsafe(pieceBytes), Buffer.allocUnsafe(pieceBytes)];
  let filled = 0;
  let revision = 0;
  const failure = (problem: string) => new StoreError(`the snapshot of ${source.endpoint} ${problem}`, { code: "internal" });
  for await (const response of verified(source.snapshot(), failure)) {
    revision = response.header.revision;
    for (let rest = response.blob; rest.length > 0;) {
      if (filled === room.length) {
        yield { content: room, revision };
        [room, spare, filled] = [spare, room, 0];
      }
      const taken = rest.subarray(0, room.length - filled);
      room.set(taken, filled);
      filled += taken.length;
      rest = rest.subarray(taken.length);
    }
  }
  yield { content: room.subarray(0, filled), revision };
}
