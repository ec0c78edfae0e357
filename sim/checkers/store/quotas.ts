/** Judges the answers of the service Quotas, and the refusals of a full prefix, by the decided log. It never looks at a server. */
import { compareBytes, equalBytes } from "../../../src/base/bytes.ts";
import type { KvError } from "../../../src/core/kv/error.ts";
import type { Pair } from "../../../src/core/kv/model.ts";
import type { Command } from "../../../src/core/kv/operations/command.ts";
import type { Reply } from "../../../src/core/kv/operations/reply.ts";
import { beginsWith, keysUnder, type Limit, type Quota, withUse } from "../../model/prefix-quotas.ts";
import type { Users } from "../../model/users.ts";
import { Violation } from "../../observer.ts";
import { isEqual, show } from "./answers.ts";
import type { Replay } from "./replay.ts";

/** The state after a command in `slot`. */
type Moment = { readonly slot: number; readonly revision: number; readonly limits: readonly Limit[]; readonly users: Users };

/** A request for a list. Its answer must know `slot`, and its caller is one of `callers`. */
export type ListAsked = {
  readonly server: number;
  readonly slot: number;
  readonly callers: readonly number[];
  readonly prefix: Uint8Array;
  readonly from: Uint8Array;
};

export class QuotaChecker {
  private readonly replay: Replay;
  private readonly moments: Moment[];

  constructor(replay: Replay) {
    const { slot, revision, model } = replay;
    this.replay = replay;
    this.moments = [{ slot, revision, limits: model.prefixQuotas.limits, users: model.users.copy() }];
    replay.onRan.push((_, command, reply) => this.ran(command, reply));
  }

  /** A list shows the limits and the use of one moment, and all that its caller could read then. */
  listed(asked: ListAsked, quotas: readonly Quota[]): void {
    const { server, slot, callers } = asked;
    const isOf = (moment: Moment): boolean =>
      callers.some((caller) => {
        const limits = shownAt(moment, asked, caller);
        return limits.length === quotas.length && this.pairsFrom(moment).some((pairs) => isEqual(withUse(limits, pairs), quotas));
      });
    if (this.since(slot)?.toReversed().some(isOf) === false) {
      const now = show(this.replay.model.quotas);
      throw new Violation("quotas", `n${server + 1} lists ${show(quotas)}, as at no moment from slot ${slot} on; now all are ${now}`);
    }
  }

  /** A removal that was asked for after `slot` says whether the prefix had a quota. If so, it was without one later. */
  removed(server: number, slot: number, prefix: Uint8Array, isRemoved: boolean): void {
    const had = (this.since(slot) ?? []).map(({ limits }) => limits.some((one) => equalBytes(one.prefix, prefix)));
    if (!(isRemoved ? had.includes(true) && had.includes(false, had.indexOf(true)) : had.includes(false))) {
      const told = `${isRemoved ? "has removed the" : "finds no"} quota of ${show(prefix)}`;
      throw new Violation("quotas", `n${server + 1} ${told}, against all that the log says from slot ${slot} on`);
    }
  }

  private ran(command: Command, reply: Reply): void {
    const { slot, model } = this.replay;
    const last = this.moments.at(-1) as Moment;
    const limits = command.kind === "setPrefixQuota" ? model.prefixQuotas.limits : last.limits;
    const users = reply.kind === "auth" ? model.users.copy() : last.users;
    if (model.revision !== last.revision || limits !== last.limits || users !== last.users) {
      this.moments.push({ slot, revision: model.revision, limits, users });
    }
  }

  /** The moments from the end of `slot` on. Undefined if that slot is from before a forced recovery. */
  private since(slot: number): readonly Moment[] | undefined {
    const first = this.moments.findLastIndex((moment) => moment.slot <= slot);
    return first < 0 ? undefined : this.moments.slice(first);
  }

  /** The pairs at a moment, and after each write of the next revision but its last: a server lists between the slices of a long command, too. */
  private *pairsFrom({ revision }: Moment): Generator<readonly Pair[]> {
    const { versions } = this.replay.model;
    let pairs = versions.at(revision);
    yield pairs;
    for (const { key, pair } of versions
      .after(revision)
      .filter((version) => version.revision === revision + 1)
      .slice(0, -1)) {
      pairs = [...pairs.filter((other) => !equalBytes(other.key, key)), ...(pair === undefined ? [] : [pair])];
      yield pairs;
    }
  }
}

function shownAt({ limits, users }: Moment, { prefix, from }: ListAsked, caller: number): readonly Limit[] {
  return limits
    .filter((one) => compareBytes(one.prefix, from) >= 0 && (beginsWith(one.prefix, prefix) || beginsWith(prefix, one.prefix)))
    .filter((one) => users.may(caller, "read", keysUnder(one.prefix)));
}

/** The words of a refusal for a full prefix name what the log's refusal names, and nothing more. */
export function demandDetail(server: number, detail: string, error: KvError | undefined): void {
  const named = [...detail.matchAll(/"(.*)"|\d+/g)].map(([number, prefix]) => prefix ?? number);
  const due = error?.prefix === undefined ? [] : [show(error.prefix), String(error.limit), String(error.size)];
  if (error?.kind !== "prefix-full" || !isEqual(named, due)) {
    throw new Violation("quotas", `n${server + 1} says: ${detail} The log says ${show(error)}`);
  }
}
