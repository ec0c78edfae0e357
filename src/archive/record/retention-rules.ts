/** What the operator has said about retention. The archive stores it, so a run without the flags deletes no more than the one before. */
import { badArgument } from "../../terminal/errors.ts";
import { type Bucket, listAll } from "../bucket/bucket.ts";
import { listTimelines } from "../format/catalog.ts";
import {
  expireName,
  isTimeline,
  KEEP_FOLDER,
  keepName,
  namesTimeline,
  parseKeep,
  parseTimeline,
  type StoredKeep,
} from "../format/names.ts";
import { formatKeep } from "../read/expiry.ts";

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
  /** What the archive is yet to store. It counts meanwhile, because a full bucket takes nothing before retention has made room. */
  private unsaved: "flag" | "default" | undefined;
  private savedFor: string | undefined;

  constructor(options: RulesOptions) {
    this.options = options;
    this.unsaved = options.keepMs === undefined ? undefined : "flag";
  }

  /** Undefined if nobody has said. Another archiver may have stored a later value, which counts unless this one's flag is longer. */
  async keepMs(): Promise<number | undefined> {
    const [{ unsaved }, given] = [this, this.options.keepMs];
    const stored = unsaved === "flag" ? undefined : (await this.storedKeeps()).at(-1)?.keepMs;
    return given !== undefined ? Math.max(given, stored ?? 0) : (stored ?? (unsaved === "default" ? DEFAULT_KEEP_MS : undefined));
  }

  async letsExpire(timeline: string): Promise<boolean> {
    return isNamed(timeline, this.options) || (await this.options.bucket.get(expireName(timeline))) !== undefined;
  }

  /** Call it only once the cluster may write `timeline`: a run that is refused must leave the archive's rules alone. */
  async save(timeline: string, isNewArchive: boolean): Promise<void> {
    if (this.savedFor !== timeline) {
      this.unsaved ??= isNewArchive ? "default" : undefined;
      await this.saveKeep();
      await this.saveEnds(timeline);
      this.savedFor = timeline;
    }
  }

  private async saveKeep(): Promise<void> {
    const { bucket, note, keepMs = DEFAULT_KEEP_MS } = this.options;
    const earlier = this.unsaved === undefined ? [] : await this.storedKeeps();
    const last = earlier.at(-1);
    if (this.unsaved === "flag" ? keepMs !== last?.keepMs : this.unsaved === "default" && last === undefined) {
      await putOnce(bucket, keepName({ number: this.unsaved === "flag" ? (last?.number ?? 0) + 1 : 0, keepMs }));
      note(`The archive keeps ${formatKeep(keepMs)}${last === undefined ? "" : `, in place of ${formatKeep(last.keepMs)}`}.`);
      // If the new name were lost, a shorter value would count again.
      for (const replaced of earlier) {
        await bucket.delete(keepName(replaced)).catch(() => "an archiver that keeps everything needs no right to delete");
      }
    }
    this.unsaved = undefined;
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

  private async storedKeeps(): Promise<readonly StoredKeep[]> {
    return (await listAll(this.options.bucket, KEEP_FOLDER)).flatMap(({ name }) => parseKeep(name) ?? []);
  }
}

export function isNamed(timeline: string, { endTimelines }: Pick<RulesOptions, "endTimelines">): boolean {
  return endTimelines.some((text) => namesTimeline(text, timeline));
}

/** The flag may stay in a service's settings, so a number must never come to mean a timeline that the operator has not seen ended. */
export function checkEndTimelines(endTimelines: readonly string[], timelines: readonly string[]): void {
  const numberLast = parseTimeline(timelines.at(-1) ?? "0").number;
  for (const text of endTimelines.filter((one) => !isTimeline(one))) {
    if (!/^0*[1-9]\d*$/.test(text) || Number(text) > numberLast) {
      throw badArgument(`--end-timeline is '${text}', and the archive has no such timeline`, "a name that synod archive list shows");
    }
    const named = timelines.filter((name) => namesTimeline(text, name));
    if (Number(text) === numberLast || named.length > 1) {
      const problem = named.length > 1 ? "several timelines have that number" : "no later timeline has begun";
      throw badArgument(
        `--end-timeline ${text} needs the whole name, because ${problem}`,
        named.map((name) => `--end-timeline ${name}`).join("\nor "),
      );
    }
  }
}

/** Writes an empty object, also into a bucket that refuses to replace one. */
export async function putOnce(bucket: Bucket, name: string): Promise<void> {
  if ((await bucket.get(name)) === undefined) {
    await bucket.put(name, new Uint8Array());
  }
}
