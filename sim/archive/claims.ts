/**
 * Judges what one archiver claims, at the moment when it does: each object as the bucket takes it, each deletion, and its metrics after
 * each of its events. A claim that is made too early is true a moment later, and no later check would see it.
 */
import assert from "node:assert/strict";
import { gunzipSync } from "node:zlib";
import { expireName, HEAD, manifestName, type ParsedName, parseKeep, parseName, parseTimeline } from "../../src/archive/format/names.ts";
import { checkObject, hasAuth, type UsersMark, usersVersion } from "../../src/archive/format/object.ts";
import { decodePart } from "../../src/archive/format/part.ts";
import { metricsText } from "../../src/archive/record/metrics.ts";
import type { RunStatus } from "../../src/archive/record/status.ts";
import type { Contents } from "./contents.ts";
import type { History } from "./history.ts";
import type { World } from "./world.ts";

/** The truth against which claims are judged. `Stage` explains the fields. */
type Model = {
  readonly world: World;
  readonly contents: Contents;
  readonly owners: ReadonlyMap<string, History>;
  readonly damage: ReadonlyMap<string, unknown>;
  readonly named: ReadonlySet<string>;
  readonly keepMs: number;
  readonly isKeepStored: boolean;
  readonly announcedMs: number;
  readonly isCalm: boolean;
  checkRestorable(clockMs: number, what: string): void;
};

export class Claims {
  /** Of the objects that the bucket has acknowledged. */
  writtenBytes = 0;
  private readonly model: Model;
  /** Without a login it is locked out, and cannot learn the revision at which that happened. */
  private readonly hasLogin: boolean;
  /** The writers that this archiver has drawn, and by how much their clock was ahead of the true time. */
  private readonly offsets = new Map<string, number>();
  private readonly timelines = new Set<string>();
  private readonly lines: string[] = [];
  private judged = "";
  private before: Readonly<Record<string, number>> = {};

  constructor(model: Model, hasLogin: boolean) {
    this.model = model;
    this.hasLogin = hasLogin;
  }

  onWriter(writer: string): void {
    const { clockMs, nowMs } = this.model.world;
    this.offsets.set(writer, clockMs - nowMs);
  }

  onLine(text: string): void {
    const [, revision] = /^Saved a base at revision (\d+)/.exec(text) ?? [];
    const isSaved = (timeline: string): boolean => this.model.contents.basesOf(timeline).some(({ last }) => last === Number(revision));
    assert.ok(revision === undefined || [...this.timelines].some(isSaved), `the log is early: ${text}`);
    this.lines.push(text);
  }

  /** Before the bucket has the object. */
  onPut(name: string, bytes: Uint8Array, history: History, status: RunStatus): void {
    const { contents, keepMs, named } = this.model;
    const [parsed, timeline = ""] = [parseName(name), name.split("/")[0]];
    if (parsed !== undefined) {
      this.timelines.add(timeline);
      this.checkObject(name, parsed, bytes, history);
    } else if (name === HEAD) {
      const head = checkObject(name, "head", bytes).header;
      const begun = [...this.timelines].filter((one) => this.offsets.has(one.slice(-8)));
      assert.ok(contents.reachOf(head.timeline) >= head.revision, `the head names revision ${head.revision} before it can be restored`);
      assert.ok(contents.basesOf(head.timeline).some(({ last }) => last >= head.baseRevision));
      this.checkComplete(history, head.revision, this.trueMs(head.writer ?? "", head.completeMs), "the head");
      assert.deepEqual([status.timeline, status.timelines], [parseTimeline(head.timeline).number, begun.length]);
    } else {
      assert.equal(parseKeep(name)?.keepMs ?? keepMs, keepMs, "only the operator's --keep is stored");
      assert.ok(name !== expireName(timeline) || named.has(timeline), `${timeline} is marked, and was not named`);
    }
  }

  /** Before the bucket loses the object. */
  onDelete(name: string): void {
    const { contents, keepMs, named, owners, world, announcedMs } = this.model;
    const parsed = parseName(name);
    if (parsed === undefined) {
      assert.notEqual(name, contents.lastKeep, "the stored --keep is deleted");
      return;
    }
    const { timeline, kind, last } = parsed;
    const isLogged = (line: string): boolean => {
      const [, whole, revision = 0] = /^Deleting (all of)?(?:.* at revision (\d+))?/.exec(line) ?? [];
      return line.includes(timeline) && (whole !== undefined || Number(revision) >= last);
    };
    assert.ok(this.lines.some(isLogged), `${name} is deleted in silence`);
    assert.ok(named.has(timeline) || contents.reachOf(timeline, name) === contents.reachOf(timeline), `${name} is of a last state`);
    const bases = contents.basesOf(timeline);
    if (kind === "piece") {
      assert.ok(!bases.some((base) => base.name === manifestName(parsed)), `${name} is deleted before its manifest`);
      return;
    }
    const later = [...owners.keys()].flatMap((one) => (one > timeline && named.has(timeline) ? contents.basesOf(one) : []));
    const successors = [...bases.filter((base) => base.name !== name && (kind === "part" ? base.first : base.last) >= last), ...later];
    const isOld = ({ name: manifest }: { readonly name: string }): boolean => world.nowMs - (contents.takenMs.get(manifest) ?? 0) >= keepMs;
    assert.ok(successors.some(isOld), `${name} is deleted within --keep`);
    assert.ok(kind === "part" || world.clockMs >= announcedMs, `${name} is deleted before the time that list gave`);
  }

  /** Call it between the archiver's events. */
  checkMetrics(status: RunStatus): void {
    const { world, contents, damage, owners } = this.model;
    const text = Object.values(status).join();
    if (text === this.judged) {
      return;
    }
    const samples = [...metricsText(status, world.clockMs).matchAll(/^synod_archive_(\w+) (.+)$/gm)];
    const now: Readonly<Record<string, number>> = Object.fromEntries(samples.map(([, name, value]) => [name, Number(value)]));
    const changed = (name: string): number => (now[name] === this.before[name] ? 0 : (now[name] ?? 0));
    const own = [...this.timelines];
    const baseMs = Math.round(1000 * changed("base_timestamp_seconds"));
    assert.ok(changed("revision") <= Math.max(0, ...own.map((one) => contents.reachOf(one))), "the metric of the revision is early");
    assert.ok(baseMs === 0 || own.some((one) => contents.basesOf(one).some(({ timeMs }) => timeMs === baseMs)), "there is no such base");
    assert.equal(now["written_bytes_total"], this.writtenBytes);
    assert.ok(changed("failures_total") === 0 || !this.model.isCalm, "a failure is counted in calm");
    assert.ok(changed("damaged_bases_total") <= damage.size, "a whole base is counted as damaged");
    assert.ok(changed("kept_timelines") < Math.max(1, owners.size), "more timelines are kept than have ended");
    const keepSeconds = this.model.isKeepStored ? this.model.keepMs / 1000 : 0;
    assert.equal(now["keep_seconds"] ?? keepSeconds, keepSeconds, "the metric of --keep is not the operator's");
    if (changed("lag_seconds") !== 0) {
      this.checkLag(Math.round(1000 * (now["lag_seconds"] ?? 0)), status.completeMs > world.clockMs);
    }
    [this.judged, this.before] = [text, now];
  }

  private checkLag(lagMs: number, isAhead: boolean): void {
    const { world } = this.model;
    if (Number.isFinite(lagMs)) {
      this.model.checkRestorable(world.clockMs + (isAhead ? lagMs : -lagMs), "the lag");
    }
  }

  private checkObject(name: string, parsed: ParsedName, bytes: Uint8Array, history: History): void {
    const { contents } = this.model;
    const trueMs = (timeMs: number): number => this.trueMs(parsed.writer, timeMs);
    assert.ok(history.writtenMsOf(parsed.last) <= trueMs(parsed.timeMs), `${name} is dated before its revision`);
    if (parsed.kind === "manifest") {
      contents.takenMs.set(name, trueMs(parsed.timeMs));
      assert.ok(contents.logEndFrom(parsed.timeline, parsed.first) >= parsed.last, `${name} is written before its log`);
    } else if (parsed.kind === "part") {
      const { header, body } = checkObject(name, "part", bytes);
      const { arrivals, reads } = decodePart(gunzipSync(body));
      for (const [revision, timeMs] of arrivals) {
        assert.ok(history.writtenMsOf(revision) <= trueMs(timeMs), `${name} has revision ${revision} arrive before it was written`);
      }
      for (const [revision, timeMs] of reads) {
        assert.ok(revision <= parsed.last);
        this.checkComplete(history, revision, trueMs(timeMs), name);
      }
      if (header.completeMs !== 0) {
        const [shownMs = assert.fail(`${name} tells of a time that never was`)] = this.model.world.timesShown(header.completeMs ?? 0);
        this.checkComplete(history, parsed.last, shownMs, name);
      }
      for (const mark of header.users ?? []) {
        this.checkUsers(history, mark, trueMs, name);
      }
    }
  }

  private checkUsers(history: History, mark: UsersMark, trueMs: (timeMs: number) => number, name: string): void {
    const [revision, fromMs, untilMs, version] = [mark[0], trueMs(mark[1]), trueMs(mark[2]), mark[3]];
    const hasVersion = history.users.some(
      ({ listing, atMs }, at) =>
        usersVersion(listing.revision, listing.isEnabled) === version &&
        atMs <= untilMs &&
        (history.users[at + 1]?.atMs ?? fromMs) >= fromMs,
    );
    assert.ok(hasVersion && history.writtenMsOf(revision) <= untilMs, `${name} has users that the cluster did not have: ${mark}`);
    if (this.hasLogin || !hasAuth(version)) {
      this.checkComplete(history, revision, fromMs, `a mark of users in ${name}`);
    }
  }

  /** The claim is that each write after `revision` came after that time. */
  private checkComplete(history: History, revision: number, trueMs: number, what: string): void {
    assert.ok(trueMs <= this.model.world.nowMs, `${what} tells of the future`);
    assert.ok(history.writtenMsOf(revision + 1) >= trueMs, `${what} hides revision ${revision + 1}`);
  }

  private trueMs(writer: string, timeMs: number): number {
    return timeMs - (this.offsets.get(writer) ?? assert.fail(`${writer} is another archiver`));
  }
}
