/** A search over all keys of the store, part by part, until all are searched or enough is found. */
import { Keyspace } from "../../../src/api/gen/keyspace_pb.js";
import type { Members } from "../../members/members.js";
import { bytesOf, type KeyName, nameOf, ROOT } from "../../parts/key-name.js";
import { type Entry, entryOf } from "./tree.js";

/** More than a person reads: a longer text finds the rest. */
const FOUND_MAX = 1000;

export type Found = {
  readonly entries: readonly Entry[];
  /** Keys that were looked at. */
  readonly searched: number;
  /** "enough": there may be more. */
  readonly state: "searching" | "all" | "enough";
};

export const NOTHING_FOUND: Found = { entries: [], searched: 0, state: "searching" };

/** Tells what is found so far, after each part. */
export async function search(
  members: Pick<Members, "read">,
  { text, withDeleted, signal }: { readonly text: KeyName; readonly withDeleted: boolean; readonly signal: AbortSignal },
  tell: (found: Found) => void,
): Promise<void> {
  let found = NOTHING_FOUND;
  let from = ROOT;
  while (found.state === "searching" && !signal.aborted) {
    const request = { text: bytesOf(text), from: bytesOf(from), deleted: withDeleted };
    const answer = await members.read(Keyspace.method.findKeys, request, { signal });
    const entries = [...found.entries, ...answer.entries.map((entry) => ({ ...entryOf(ROOT, entry), folder: undefined }))];
    from = nameOf(answer.next);
    const state = from === ROOT ? "all" : entries.length >= FOUND_MAX ? "enough" : "searching";
    found = { entries, searched: found.searched + Number(answer.searched), state };
    if (!signal.aborted) {
      tell(found);
    }
  }
}
