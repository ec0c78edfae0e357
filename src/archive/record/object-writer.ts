/** Writes objects, also into a bucket that refuses to replace one, or keeps each version of it. */
import type { Bucket } from "../bucket/bucket.ts";
import { BucketFailure } from "../bucket/failure.ts";
import { HEAD } from "../format/names.ts";
import { type Content, encodeObject, type Header, type HeadHeader, type Packing, readIfWhole } from "../format/object.ts";
import type { ArchiveClock } from "./clock.ts";
import type { RunStatus } from "./status.ts";

/** How long the head rests. A refusal may pass, and some services take only 10,000 versions of an object. */
const HEAD_REST_MS = { refused: 3_600_000, versioned: 86_400_000 } as const;
const NOTES = {
  refused: "The bucket refuses to replace the head",
  versioned: "The bucket keeps versions: --keep frees no space without a lifecycle rule. The head is replaced once a day",
} as const;

export type WriterOptions = Packing & {
  readonly bucket: Bucket;
  readonly clock: ArchiveClock;
  readonly status: RunStatus;
  readonly note: (text: string) => void;
};

/** `bytes` is the size in the bucket. */
type Written = { readonly checksum: string; readonly bytes: number };

export class ObjectWriter {
  private readonly options: WriterOptions;
  private rest: { readonly reason: keyof typeof HEAD_REST_MS; readonly untilMs: number } | undefined;

  constructor(options: WriterOptions) {
    this.options = options;
  }

  /** Whether only parts tell that an idle cluster is being recorded. */
  get isHeadResting(): boolean {
    return this.rest !== undefined;
  }

  /** Nobody else writes `name`. So if the bucket refuses it and has it, an earlier attempt arrived, and only its answer was lost. */
  async put(name: string, header: Header, content?: Content): Promise<Written> {
    const { bucket, status } = this.options;
    const { bytes, checksum } = await encodeObject(name, header, content, this.options);
    try {
      await bucket.put(name, bytes);
    } catch (error) {
      const earlier = isRefusal(error) ? await readIfWhole(bucket, name, header.kind) : undefined;
      if (earlier === undefined) {
        throw error;
      }
      return { checksum: earlier.checksum, bytes: earlier.bytes };
    }
    status.writtenBytes += bytes.length;
    return { checksum, bytes: bytes.length };
  }

  /** Resolves to whether it was written. */
  async putHead(header: HeadHeader): Promise<boolean> {
    const { bucket, clock, status } = this.options;
    if (clock.steadyMs() < (this.rest?.untilMs ?? 0)) {
      return false;
    }
    const { bytes } = await encodeObject(HEAD, header);
    try {
      const { isVersioned } = await bucket.put(HEAD, bytes);
      status.writtenBytes += bytes.length;
      this.restHead(isVersioned ? "versioned" : undefined);
      return true;
    } catch (error) {
      if (!isRefusal(error) || (await bucket.get(HEAD)) === undefined) {
        throw error;
      }
      this.restHead("refused");
      return false;
    }
  }

  private restHead(reason: keyof typeof HEAD_REST_MS | undefined): void {
    if (reason !== undefined && reason !== this.rest?.reason) {
      this.options.note(`${NOTES[reason]}, so an idle cluster gets a part each minute.`);
    }
    this.rest = reason && { reason, untilMs: this.options.clock.steadyMs() + HEAD_REST_MS[reason] };
  }
}

export function isRefusal(error: unknown): error is BucketFailure {
  return error instanceof BucketFailure && error.kind === "refused";
}
