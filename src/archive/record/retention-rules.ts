/** What the operator has said about retention. The archive stores it, so a run without the flags deletes no more than the one before. */
import { badArgument } from "#client";
import { type Bucket, listAll } from "../bucket/bucket.js";
import { listTimelines } from "../format/catalog.js";
import {
  expireName,
  isTimeline,
  KEEP_FOLDER,
  keepName,
  namesTimeline,
  parseKeep,
  parseTimeline,
  type StoredKeep,
} from "../format/names.js";
import { formatKeep } from "../read/expiry.js";

/** Only for a new archive. An older one may have been recorded with any --keep. */
const DEFAULT_KEEP_MS = 7 * 86_400_000;

export type RulesOptions = {
  readonly bucket: Bucket;
  /** The flag --keep. Infinity deletes nothing. */
  readonly keepMs?: number | undefined;
  /** The names or numbers of timelines whose last state may expire. */
  readonly endTimelines: readonly string[];
  readonly note: (text: string) => void;
  readonly warn: (text: string) => void;
};

export class RetentionRules {
  private readonly options: RulesOptions;
  /** The flag, until the archive has it. It counts meanwhile, because a full bucket takes nothing before retention has made room. */
  private unsavedKeepMs: number | undefined;
  private savedFor: string | undefined;

  constructor(options: RulesOptions) {
    this.options = options;
    this.unsavedKeepMs = options.keepMs;
  }

  /** Undefined if nobody has said. It is read each time, since another archiver may have stored a later value. */
  async keepMs(): Promise<number | undefined> {
    return this.unsavedKeepMs ?? (await this.storedKeep())?.keepMs;
  }

  async letsExpire(timeline: string): Promise<boolean> {
    return isNamed(timeline, this.options) || (await this.options.bucket.get(expireName(timeline))) !== undefined;
  }

  /** Call it only once the cluster may write `timeline`: a run that is refused must leave the archive's rules alone. */
  async save(timeline: string, isNewArchive: boolean): Promise<void> {
    if (this.savedFor !== timeline) {
      await this.saveKeep(isNewArchive);
      await this.saveEnds(timeline);
      this.savedFor = timeline;
    }
  }

  private async saveKeep(isNewArchive: boolean): Promise<void> {
    const { bucket, note } = this.options;
    const [stored, given] = [await this.storedKeep(), this.unsavedKeepMs];
    const keepMs = given ?? stored?.keepMs ?? (isNewArchive ? DEFAULT_KEEP_MS : undefined);
    if (keepMs !== undefined && keepMs !== stored?.keepMs) {
      await putOnce(bucket, keepName({ number: given === undefined ? 0 : (stored?.number ?? 0) + 1, keepMs }));
      note(`The archive keeps ${formatKeep(keepMs)}${stored === undefined ? "" : `, in place of ${formatKeep(stored.keepMs)}`}.`);
    }
    this.unsavedKeepMs = undefined;
  }

  private async saveEnds(current: string): Promise<void> {
    const { bucket, endTimelines, warn } = this.options;
    const ended = endTimelines.length === 0 ? [] : (await listTimelines(bucket)).filter((name) => name < current);
    for (const name of ended.filter((one) => isNamed(one, this.options))) {
      await putOnce(bucket, expireName(name));
    }
    for (const text of endTimelines.filter((one) => !ended.some((name) => namesTimeline(one, name)))) {
      warn(
        `--end-timeline ${text} names no timeline that has ended${namesTimeline(text, current) ? "" : ": it may have expired"}. Remove the flag.`,
      );
    }
  }

  private async storedKeep(): Promise<StoredKeep | undefined> {
    return (await listAll(this.options.bucket, KEEP_FOLDER)).flatMap(({ name }) => parseKeep(name) ?? []).at(-1);
  }
}

export function isNamed(timeline: string, { endTimelines }: Pick<RulesOptions, "endTimelines">): boolean {
  return endTimelines.some((text) => namesTimeline(text, timeline));
}

/** Refuses what no timeline was ever called. A number that is yet to come would let a timeline expire that nobody has seen. */
export function checkEndTimelines(endTimelines: readonly string[], timelines: readonly string[]): void {
  const numberLast = parseTimeline(timelines.at(-1) ?? "0").number;
  const wrong = endTimelines.find((text) => !isTimeline(text) && !(/^0*[1-9]\d*$/.test(text) && Number(text) <= numberLast));
  if (wrong !== undefined) {
    throw badArgument(
      `--end-timeline is '${wrong}', and the archive has no such timeline`,
      "a name or number that synod archive list shows",
    );
  }
}

/** Writes an empty object, also into a bucket that refuses to replace one. */
export async function putOnce(bucket: Bucket, name: string): Promise<void> {
  if ((await bucket.get(name)) === undefined) {
    await bucket.put(name, new Uint8Array());
  }
}
