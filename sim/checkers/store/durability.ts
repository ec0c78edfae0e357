/**
 * Checks that nothing is lost (invariant 22). After the healing, the answers and the state of every server of the core must match the log.
 */
import { equalBytes } from "../../../src/base/bytes.ts";
import type { KvStore } from "../../../src/core/kv/kv-store.ts";
import { FIRST_KEY, OPEN_END, type Pair } from "../../../src/core/kv/model.ts";
import type { Operation } from "../../../src/linearizability/operation.ts";
import type { Model } from "../../model/model.ts";
import { describeOperation } from "../../narrate/words.ts";
import { Violation } from "../../observer.ts";
import { labelOf } from "../../workload/texts.ts";
import { isEqual, show } from "./answers.ts";
import type { Replay } from "./replay.ts";

/** The final `reads`, which must cover each of `keys` through each of `servers`. */
export type Final = { readonly reads: readonly Operation[]; readonly keys: readonly string[]; readonly servers: readonly number[] };

/** Every key was read through every server, and each read is what the log says. */
export function checkFinalReads(replay: Replay, { reads, keys, servers }: Final): void {
  const missing = new Set(servers.flatMap((server) => keys.map((key) => `${key} through n${server + 1}`)));
  for (const read of reads) {
    missing.delete(`${read.key} through n${read.server + 1}`);
    const revision = read.output?.revision ?? 0;
    const version = replay.versionAt(read.key, revision);
    if (read.outcome !== "ok" || (read.output?.value ?? null) !== (version?.value ?? null)) {
      throw new Violation("22", `at the end: ${describeOperation(read)}; the log says ${version?.value ?? "absent"}`);
    }
  }
  for (const what of missing) {
    throw new Violation("22", `at the end nobody could read ${what}`);
  }
}

/** Checks the final reads, and the state of each server that has applied the whole log. */
export function checkEnd(replay: Replay, final: Final, storeOf: (server: number) => KvStore | null): void {
  checkFinalReads(replay, final);
  for (const server of final.servers) {
    const store = storeOf(server);
    if (store !== null && !store.busy && store.appliedSlot === replay.slot) {
      compareState(replay.model, server, store);
    }
  }
}

/** Checks that a store at the model's slot has the model's totals, quotas and pairs. */
export function compareState(model: Model, server: number, store: KvStore): void {
  const { pairs } = model;
  const { auth } = store;
  const held = { ...store.stats(), usersOn: auth.isEnabled, authRevision: auth.revision, tokens: auth.tokens.size };
  const due = {
    revision: model.revision,
    compactedRevision: model.versions.compacted,
    keys: pairs.length,
    dataBytes: model.dataBytes,
    liveBytes: model.liveBytes,
    isFull: model.isFull,
    quotaBytes: model.quotaBytes,
    sessions: model.sessions.size,
    usersOn: model.users.isEnabled,
    authRevision: model.users.revision,
    tokens: model.users.tokens.length,
  };
  for (const [name, value] of Object.entries(due)) {
    const own = held[name as keyof typeof held];
    if (own !== value) {
      const invariant = name === "revision" ? "25" : "21";
      throw new Violation(invariant, `n${server + 1} has ${name} ${own} after slot ${store.appliedSlot}; the log makes it ${value}`);
    }
  }
  const quotas = store.quotas.all.map(({ prefix, limitBytes, usedBytes }) => ({ prefix, limitBytes, usedBytes }));
  if (!isEqual(quotas, model.quotas)) {
    const text = `${show(quotas)} after slot ${store.appliedSlot}; the log makes them ${show(model.quotas)}`;
    throw new Violation("21", `n${server + 1} has the quotas ${text}`);
  }

  const result = store.range({ key: FIRST_KEY, rangeEnd: OPEN_END });
  if (!("pairs" in result)) {
    throw new Violation("22", `n${server + 1} cannot read its own state: ${result.kind}`);
  }
  for (let i = 0; i < Math.max(pairs.length, result.pairs.length); i++) {
    const [found, made] = [result.pairs[i], pairs[i]];
    if (found === undefined || made === undefined || !isSamePair(found, made)) {
      const text = `${describePair(found)} after slot ${store.appliedSlot}; the log says ${describePair(made)}`;
      throw new Violation("22", `n${server + 1} has ${text}`);
    }
  }
}

function isSamePair(a: Pair, b: Pair): boolean {
  const isSameAge = a.version === b.version && a.createRevision === b.createRevision && a.modRevision === b.modRevision;
  return isSameAge && a.lease === b.lease && equalBytes(a.key, b.key) && equalBytes(a.value, b.value);
}

function describePair(pair: Pair | undefined): string {
  if (pair === undefined) {
    return "no further key";
  }
  const { key, value, version, createRevision, modRevision, lease } = pair;
  return `${labelOf(key)} as ${labelOf(value)}, version ${version}, created at ${createRevision}, modified at ${modRevision}, lease ${lease}`;
}
