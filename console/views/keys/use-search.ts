/** The keys of the whole store that contain a text. The search is repeated, so that its result follows the store. */
import { Keyspace } from "../../../src/api/gen/keyspace_pb.ts";
import { useMembers } from "../../members/context.ts";
import { type Polled, pause, usePoll } from "../../members/poll.ts";
import { bytesOf, nameOfText, ROOT } from "../../parts/key-name.ts";
import { paceOf, Reader, type Reading } from "./reading.ts";
import type { Row } from "./tree.ts";

/** More than a person reads: a longer text finds the rest. */
const FOUND_MAX = 1000;
/** A search begins when a person has stopped typing for this long. */
const TYPING_MS = 200;

export type Found = Reading & {
  readonly rows: readonly Row[];
  /** Whether all keys were searched. */
  readonly isWhole: boolean;
};

/** Searches nothing while `text` is empty. */
export function useSearch(text: string, withDeleted: boolean): Polled<Found | undefined> {
  const members = useMembers();
  const search = async (signal: AbortSignal): Promise<Found> => {
    await pause(TYPING_MS);
    const reader = new Reader();
    const request = { text: bytesOf(nameOfText(text)), deleted: withDeleted };
    const { entries, next } = await reader.read({ prefix: ROOT, from: ROOT, limit: FOUND_MAX }, (from, limit) =>
      members.read(Keyspace.method.findKeys, { ...request, from: bytesOf(from), limit }, { signal }),
    );
    const rows = entries.map((entry): Row => ({ kind: "entry", entry, depth: 0, prefix: ROOT, isOpen: false }));
    return { ...reader.reading, rows, isWhole: next === ROOT };
  };
  const subject = `${members.identity.rightsRevision} ${withDeleted} ${text}`;
  return usePoll<Found | undefined>(paceOf, async (signal) => (text === "" ? undefined : await search(signal)), subject);
}
