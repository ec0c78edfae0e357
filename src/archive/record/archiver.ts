/**
 * The archiver: one recording after another, until it is stopped. It remembers nothing that matters, since each recording finds its start
 * in the bucket. So a lost server, a crash and a second archiver are all the same case.
 */
import { randomBytes } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { type Caller, CliError, EXIT, hasCode, Lease, messageOf, StoreError } from "#client";
import type { LeaseId } from "../../kv/model.js";
import { BucketFailure } from "../bucket/failure.js";
import { readCatalog } from "../format/catalog.js";
import { type Encrypt, encryptTo } from "../format/encryption.js";
import { encodeObject } from "../format/object.js";
import { type Put, saltOf } from "./log-writer.js";
import { Diverged, Recording, type RecordingOptions, type RunStatus } from "./recording.js";
import { Retention } from "./retention.js";
import { Compacted, Source } from "./source.js";
import { type Findings, findStart, type StartOptions } from "./start.js";

const PAUSE_MS = 500;
/** A refusal may be a token or a key that is being renewed. It ends the archiver when it has come this often within `RECENT_MS`. */
const REFUSALS_MAX = 3;
/** The same failure is reported once in this time. */
const RECENT_MS = 300_000;
/** How long a part waits for the time to live of a lease while the cluster does not answer. */
const LEASE_MS = 30_000;
/** While the rest of a recording cannot be written, retention runs at the first failure and then after this many. */
const FAILURES_PER_RETENTION = 1000;
const NO_FINDINGS: Findings = { oldest: 0, ended: new Map() };

export type RunOptions = StartOptions &
  Pick<RecordingOptions, "everyMs" | "baseEveryMs" | "stop" | "note" | "onProgress"> & {
    readonly caller: Caller;
    /** Infinity deletes nothing. */
    readonly keepMs: number;
    readonly warn: (text: string) => void;
  };

export class Archiver {
  readonly status: RunStatus = { completeMs: 0, revision: 0, baseMs: 0, writtenBytes: 0, failures: 0, timelines: 0 };
  private readonly options: RunOptions;
  private readonly writer = randomBytes(4).toString("hex");
  private readonly retention: Retention;
  private encrypt: Encrypt | undefined;
  private findings = NO_FINDINGS;
  /** The failures since `sinceMs`: how often each text came. */
  private recent = { sinceMs: 0, counts: new Map<string, number>() };
  private isCurrent = false;

  constructor(options: RunOptions) {
    this.options = options;
    this.retention = new Retention(options.bucket, options.keepMs, options.warn);
  }

  /** Resolves after a stop, once all that had arrived is written. Rejects on what no retry can mend, and if a stop leaves work undone. */
  async run(): Promise<void> {
    const { recipients, stop } = this.options;
    this.encrypt = recipients.length === 0 ? undefined : await encryptTo(recipients);
    let failure: unknown;
    while (!stop.aborted) {
      try {
        failure = undefined;
        await this.record();
      } catch (error) {
        failure = error;
        await this.recover(error);
      }
    }
    if (failure !== undefined || !this.isCurrent) {
      const why = failure === undefined || failure === stop.reason ? "it had not caught up" : messageOf(failure);
      throw new CliError(`stopped, and the archive may lack the latest writes: ${why}`, { exitCode: EXIT.unhealthy, cause: failure });
    }
  }

  private async record(): Promise<void> {
    const { options, writer, status, retention } = this;
    const { bucket, caller, recipients } = options;
    const source = await Source.find(caller, options.stop);
    const look = async () => {
      const catalog = await readCatalog(bucket);
      const reading = await source.read();
      return { catalog, reading, start: await findStart(catalog, reading, { ...options, ...this.findings, writer }) };
    };
    const first = await look();
    // A listing is not of one moment, so another archiver's work can look like a loss.
    const { catalog, reading, start } = first.start.reason === undefined ? first : await look();
    status.completeMs ||= catalog.head?.completeMs ?? 0;
    const { timeline } = start;
    const recording = new Recording(source, start, {
      ...options,
      ...{ timeline, writer, status, retention, salt: saltOf(timeline, recipients) },
      put: this.put,
      ttlOf: (lease) => this.ttlOf(lease),
      tolerate: (error) => this.tolerate(error),
    });
    try {
      await recording.run(reading, catalog);
    } catch (error) {
      const { oldest, ended } = this.findings;
      if (error instanceof Compacted) {
        this.findings = { oldest: error.oldest, ended };
      } else if (error instanceof Diverged) {
        this.findings = { oldest, ended: new Map([[timeline, error.message]]) };
      } else {
        caller.servers.avoid(source.endpoint);
        throw error;
      }
    } finally {
      await this.storeRest(recording);
      this.isCurrent = recording.isCurrent;
    }
  }

  /** The cluster may be gone for good, so what has arrived is never dropped. */
  private async storeRest(recording: Recording): Promise<void> {
    for (let failures = 0; ; failures++) {
      const isLastChance = this.options.stop.aborted;
      try {
        return await recording.store(true);
      } catch (error) {
        if (isLastChance) {
          throw error;
        }
        this.tolerate(error);
        if (failures % FAILURES_PER_RETENTION === 0) {
          await this.makeRoom().catch((cause) => this.options.stop.aborted || this.tolerate(cause));
        }
        await sleep(PAUSE_MS);
      }
    }
  }

  private async makeRoom(): Promise<void> {
    const { bucket, stop } = this.options;
    await this.retention.apply(await readCatalog(bucket), Date.now(), (base) => base.writer === this.writer, stop);
  }

  private async recover(error: unknown): Promise<void> {
    this.findings = NO_FINDINGS;
    if (!this.options.stop.aborted) {
      this.tolerate(error);
      await sleep(PAUSE_MS);
    }
  }

  private tolerate(error: unknown): void {
    if (!(error instanceof StoreError || (error instanceof CliError && error.exitCode === EXIT.io))) {
      throw error;
    }
    if (performance.now() - this.recent.sinceMs > RECENT_MS) {
      this.recent = { sinceMs: performance.now(), counts: new Map() };
    }
    const isRefusal =
      (error instanceof BucketFailure && error.kind === "refused") || hasCode(error, "permission-denied", "unauthenticated", "unsupported");
    // Names and durations differ from one attempt to the next.
    const kind = error.message.replace(/\S*\d\S*/g, "");
    const count = (this.recent.counts.get(kind) ?? 0) + 1;
    this.recent.counts.set(kind, count);
    this.status.failures++;
    if (isRefusal && count >= REFUSALS_MAX) {
      throw error;
    }
    if (count === 1) {
      this.options.warn(`${error.message.replace(/\.$/, "")}. Trying again.`);
    }
  }

  private readonly put: Put = async (name, header, content) => {
    const { bytes, checksum } = await encodeObject(name, header, content, this.encrypt);
    await this.options.bucket.put(name, bytes);
    this.status.writtenBytes += bytes.length;
    return { checksum, bytes: bytes.length };
  };

  /** Any server may answer. */
  private async ttlOf(id: LeaseId): Promise<number | undefined> {
    const { caller, stop } = this.options;
    for (const endsAt = performance.now() + LEASE_MS; ; await sleep(PAUSE_MS)) {
      const answer = await caller.read(Lease.timeToLive, { id }).catch(() => undefined);
      if (answer !== undefined || stop.aborted || performance.now() > endsAt) {
        return answer?.grantedTtl || undefined;
      }
    }
  }
}
