/**
 * Takes the next jobs for one worker. A claim moves a job's key if nobody else has, so all that follows is about cost and order only.
 *
 * Workers that all went for the first job would mostly fail. So after a collision a worker lines up: it puts a key under `line/`, and if
 * N keys were there before, it leaves the first N jobs to their owners. The claim deletes that key. Idle workers are not in the line, so
 * one that has died holds nothing up.
 */
import { hasCode } from "../checks.ts";
import { runtime, type Timer } from "../runtime.ts";
import type { Guard, Operation } from "../store/commit.ts";
import { linkedTo, NEVER } from "../waiting.ts";
import { writtenAt } from "../wire/compares.ts";
import { EVENT_TYPE, type KeyValue } from "../wire/etcd.ts";
import { idOf } from "../wire/keys.ts";
import { Floor } from "./floor.ts";
import { Front } from "./front.ts";
import { LATER, LINE, NOW, running, type Standing, standingOf, turnOf, WAITING } from "./layout.ts";
import type { Member } from "./member.ts";

/** A job that is ours, and its key under `running/`. */
export type Claim = Standing & Guard;

/** The first waiting jobs at a revision. */
type Head = {
  readonly revision: number;
  /** In the order of their turn. */
  readonly due: readonly KeyValue[];
  readonly notDue: readonly KeyValue[];
  /** Delayed jobs that were not read are due from this time on. */
  readonly horizonMs: number;
};

/** Each takes two of a transaction's 128 operations. */
const CLAIMS_MAX = 32;
/** An idle worker reads again after this many delayed jobs have gone to others. */
const DELAYED_READ_MIN = 32;
/** An idle worker has a timer for each waiting job that it has heard of. Above this it reads the first ones again. */
const TIMERS_MAX = 1024;
/** A worker leaves the line out after it has been first in it so many times in a row. */
const FIRSTS_IN_LINE = 8;
const NONE = { kvs: [], count: 0 };

export class Taker {
  private readonly member: Member<unknown>;
  /** Ends reads and waits, but no claim that is under way. */
  private readonly stop: AbortSignal;
  private readonly ready: Front;
  private readonly delayed: Front;
  private readonly floors: readonly [ready: Floor, delayed: Floor];
  /** The lowest revision that a floor has reported since the last read began. A read at or after it has missed a job. */
  private loweredAt = NEVER;
  private onLowered = (): void => {};
  /** How many more times the worker lines up, unless it meets another. */
  private turnsInLine = 0;

  constructor(member: Member<unknown>, stop: AbortSignal) {
    this.member = member;
    this.stop = stop;
    this.ready = new Front(member.scope, NOW);
    this.delayed = new Front(member.scope, LATER);
    const onLowered = (revision: number): void => {
      this.loweredAt = Math.min(this.loweredAt, revision);
      this.onLowered();
    };
    this.floors = [new Floor(member.scope, NOW, stop, onLowered), new Floor(member.scope, LATER, stop, onLowered)];
  }

  /** Claims up to `places` jobs. Without any to claim, it waits until there may be one, and resolves with none. */
  take(places: number): Promise<readonly Claim[]> {
    const count = Math.min(places, CLAIMS_MAX);
    return this.turnsInLine === 0 ? this.takeFirst(count) : this.takeInLine(count);
  }

  private async takeFirst(count: number): Promise<readonly Claim[]> {
    const head = await this.look(count + 1);
    if (head.due.length === 0) {
      return await this.idle(head);
    }
    const claims = await this.claim(head.due.slice(0, count));
    if (claims.length === 0 && head.due.length > 1) {
      this.turnsInLine = FIRSTS_IN_LINE;
    }
    return claims;
  }

  private async takeInLine(count: number): Promise<readonly Claim[]> {
    const leave = [{ requestDeleteRange: this.placesInLine }];
    let head: Head;
    let jobs: readonly KeyValue[];
    try {
      const { ahead, revision } = await this.lineUp(count);
      this.turnsInLine = ahead > 0 ? FIRSTS_IN_LINE : this.turnsInLine - 1;
      head = await this.look(ahead + count, revision);
      jobs = head.due.slice(ahead, ahead + count);
    } catch (error) {
      if (hasCode(error, "compacted")) {
        return await this.claim([], leave);
      }
      this.claim([], leave).catch(() => undefined); // a worker that stops keeps its lease until its handlers end
      throw error;
    }
    const claims = await this.claim(jobs, leave);
    if (jobs.length === 0) {
      return await this.idle(head);
    }
    // A collision in the line shows a job that nobody goes for, such as one that was put back. It ends up first.
    return claims.length > 0 ? claims : await this.takeFirst(1);
  }

  private get placesInLine() {
    return this.member.scope.span({ prefix: `${LINE}${this.member.name}/` });
  }

  private async lineUp(count: number): Promise<{ readonly ahead: number; readonly revision: number }> {
    const { scope, name, lease } = this.member;
    const puts = Array.from({ length: count }, (_, at) => ({ requestPut: { key: scope.key(`${LINE}${name}/${at}`), lease: lease.id } }));
    const success = [...puts, { requestRange: { ...scope.span({ prefix: LINE }), countOnly: true } }];
    const { header, responses } = await this.member.write({ success }, this.stop);
    return { ahead: (responses.at(-1)?.responseRange?.count ?? count) - count, revision: header.revision };
  }

  /** Finds at least the first `limit` jobs that are due, if there are so many. */
  private async look(limit: number, at?: number): Promise<Head> {
    const { scope } = this.member;
    const { revision, ready, delayed, nowMs, horizonMs } = await this.readFronts(limit, at);
    const firstNotDue = delayed.findIndex((job) => turnOf(scope, job).atMs > nowMs);
    const ripe = firstNotDue < 0 ? delayed : delayed.slice(0, firstNotDue);
    return {
      revision,
      due: ripe.length === 0 ? ready : [...ready, ...ripe].sort((a, b) => turnOf(scope, a).atMs - turnOf(scope, b).atMs),
      notDue: delayed.slice(ripe.length),
      horizonMs,
    };
  }

  private async readFronts(limit: number, at: number | undefined) {
    const delayedLimit = Math.max(limit, DELAYED_READ_MIN);
    for (;;) {
      const [readyFromMs = 0, delayedFromMs = 0] = this.floors.map(({ atMs }) => atMs);
      this.loweredAt = NEVER;
      const ranges = [
        { ...this.ready.span(readyFromMs), limit, revision: at },
        { ...this.delayed.span(delayedFromMs), limit: delayedLimit, revision: at },
      ];
      const { header, responses } = await this.member.read(ranges, this.stop);
      const [ready = NONE, delayed = NONE] = responses.map(({ responseRange }) => responseRange);
      const nowMs = runtime.wallMs();
      const horizonMs = this.delayed.learn(delayed, delayedLimit, nowMs);
      if (this.ready.learn(ready, limit) !== undefined && horizonMs !== undefined) {
        const revision = at ?? header.revision;
        this.floors[0].learn({ fromMs: readyFromMs, first: ready.kvs[0], revision }, nowMs);
        this.floors[1].learn({ fromMs: delayedFromMs, first: delayed.kvs[0], revision }, nowMs);
        return { revision, ready: ready.kvs, delayed: delayed.kvs, nowMs, horizonMs };
      }
    }
  }

  /** Claims all of `jobs` or none, and does `also` in either case. If it is repeated, the failure branch finds the earlier success. */
  private async claim(jobs: readonly KeyValue[], also: readonly Operation[] = []): Promise<readonly Claim[]> {
    const { scope, name } = this.member;
    const moves = jobs.map((job) => {
      const { id, tries } = standingOf(job);
      const standing = { id, tries: tries + 1 };
      return { from: job.key, to: running(scope, standing, name), standing };
    });
    const { succeeded, header, responses } = await this.member.write({
      compare: jobs.map(({ key, modRevision }) => writtenAt(key, modRevision)),
      success: [...moves.flatMap(({ from, to }) => [{ requestDeleteRange: { key: from } }, { requestPut: to }]), ...also],
      failure: [...moves.slice(0, 1).map(({ to }) => ({ requestRange: { key: to.key } })), ...also],
    });
    const fence = succeeded ? header.revision : responses[0]?.responseRange?.kvs[0]?.createRevision;
    return fence === undefined ? [] : moves.map(({ to, standing }) => ({ ...standing, key: to.key, fence }));
  }

  /** Watches until a job is due, and the other workers have had their time to take it. */
  private async idle(head: Head): Promise<readonly []> {
    const { member } = this;
    const { scope } = member;
    const stop = linkedTo(this.stop);
    const timers = new Map<string, Timer>();
    const wakeAt = (id: string, dueMs: number, revision: number): void => {
      const waitMs = Math.max(0, dueMs - runtime.wallMs()) + member.pauseMsFor(revision);
      const timer = runtime.timerAt(runtime.steadyMs() + waitMs, () => stop.abort(null));
      timers.set(id, timer);
    };
    const expect = (job: KeyValue): void => {
      const { atMs, isDelayed } = turnOf(scope, job);
      wakeAt(idOf(job.key), isDelayed ? atMs : 0, job.modRevision);
    };
    this.turnsInLine = 0;
    [...head.due, ...head.notDue].forEach(expect);
    wakeAt("the jobs that were not read", head.horizonMs, head.revision);
    this.onLowered = () => this.loweredAt <= head.revision && stop.abort(null);
    this.onLowered();
    try {
      const request = { ...scope.span({ prefix: WAITING }), startRevision: head.revision + 1 };
      for await (const { events } of scope.core.watches.from(request, { signal: stop.signal })) {
        for (const { type, kv } of events) {
          timers.get(idOf(kv.key))?.cancel();
          timers.delete(idOf(kv.key));
          if (type === EVENT_TYPE.put) {
            expect(kv);
          }
        }
        if (timers.size > TIMERS_MAX) {
          break;
        }
      }
    } catch (error) {
      if (!stop.signal.aborted && !hasCode(error, "compacted")) {
        throw error;
      }
    } finally {
      stop.abort(null);
      for (const timer of timers.values()) {
        timer.cancel();
      }
    }
    return [];
  }
}
