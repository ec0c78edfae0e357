/**
 * The versions of one key, newest first: from its history, then from a watch. Pure.
 * It must never miss or repeat a version between the two, so each source states the revision that it covers.
 */
import { type Event, Event_EventType } from "../../../src/api/gen/etcd/data_pb.ts";
import type { HistoryResponse, KeyVersion } from "../../../src/api/gen/keyspace_pb.ts";

export type Version = {
  readonly revision: bigint;
  /** Undefined: deleted at this revision. */
  readonly value: Uint8Array | undefined;
  /** Counts the writes since the key was created. */
  readonly version: bigint;
  /** 0n: none. */
  readonly lease: bigint;
  /** It was written between the two, in milliseconds since 1970; `afterMs` is 0 where that is not known. */
  readonly afterMs: number;
  readonly beforeMs: number;
};

export type KeyLog = {
  readonly versions: readonly Version[];
  /** All writes up to it are in `versions`. */
  readonly revision: bigint;
  /** The server has older versions that are not loaded. */
  readonly hasMore: boolean;
};

/** A key that is written without a pause must not fill the browser's memory. */
const VERSIONS_MAX = 500;
const VALUE_BYTES_MAX = 32 * 1024 * 1024;

export function logOf({ versions, revision, more }: HistoryResponse, nowMs: number): KeyLog {
  return { versions: versions.map((version) => versionOf(version, nowMs)), revision, hasMore: more };
}

/** With `older`, the versions before the revision `before`, unless the log no longer ends there. */
export function withOlder(log: KeyLog, before: bigint, older: KeyLog): KeyLog {
  return log.versions.at(-1)?.revision === before
    ? { ...log, versions: [...log.versions, ...older.versions], hasMore: older.hasMore }
    : log;
}

function versionOf({ revision, value, deleted, version, lease, afterMs, beforeMs }: KeyVersion, nowMs: number): Version {
  return { revision, value: deleted ? undefined : value, version, lease, afterMs: Number(afterMs), beforeMs: Number(beforeMs) || nowMs };
}

/** With the events of a watch, which are in order. Those that are known already say nothing new. */
export function withEvents(log: KeyLog, events: readonly Event[], nowMs: number): KeyLog {
  const news = events.flatMap(({ kv, type }): Version[] => {
    if (kv === undefined || kv.modRevision <= log.revision) {
      return [];
    }
    const { modRevision, value, version, lease } = kv;
    const isDelete = type === Event_EventType.DELETE;
    return [{ revision: modRevision, value: isDelete ? undefined : value, version, lease, afterMs: nowMs, beforeMs: nowMs }];
  });
  const versions = [...news.reverse(), ...log.versions];
  const kept = withinBounds(versions);
  return { ...log, versions: kept, revision: news[0]?.revision ?? log.revision, hasMore: log.hasMore || kept.length < versions.length };
}

function withinBounds(versions: readonly Version[]): readonly Version[] {
  let bytes = 0;
  const end = versions.findIndex(({ value }, index) => {
    bytes += value?.length ?? 0;
    return index > 0 && (index >= VERSIONS_MAX || bytes > VALUE_BYTES_MAX);
  });
  return end < 0 ? versions : versions.slice(0, end);
}
