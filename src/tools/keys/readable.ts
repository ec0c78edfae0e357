/** Narrows a listing to the keys that its user may read. Servers never filter an answer, but they tell a user its own rights. */
import type { Caller } from "../../client/calls/caller.ts";
import { Denial } from "../../client/calls/denial.ts";
import { FIRST_KEY, idOf, type Span } from "../../client/wire/keys.ts";
import { PERMISSION_TYPES, Roles, Users } from "../../connect/wire.ts";

/** Ranges in the order of their keys. They do not overlap. */
export type Spans = ReadonlyArray<Required<Span>>;

/** Sorts after the `idOf` of every key. */
const NO_END = "\u0100";

/** Runs `read` on `span`. If the user may read only parts of it, runs it on those, and tells `onNarrowed` the user's name. */
export async function withinRights<T>(
  caller: Caller,
  span: Required<Span>,
  read: (spans: Spans) => Promise<T>,
  onNarrowed?: (user: string) => void,
): Promise<T> {
  try {
    return await read([span]);
  } catch (error) {
    const user = error instanceof Denial ? error.user : undefined;
    // A certificate may name somebody who is no user. The first refusal says more than that of this question.
    const parts = user === undefined ? [] : partsOf(span, await readableBy(caller, user).catch(() => []));
    if (user === undefined || parts.length === 0) {
      throw error;
    }
    const result = await read(parts);
    onNarrowed?.(user);
    return result;
  }
}

/** The keys of `span` that lie in one of `others`. */
export function partsOf(span: Required<Span>, others: Spans): Spans {
  const [first, last] = endsOf(span);
  const parts: Array<[from: string, end: string]> = [];
  for (const [from, end] of others.map(endsOf).sort(([a], [b]) => (a < b ? -1 : Number(a > b)))) {
    const part: [string, string] = [from < first ? first : from, end > last ? last : end];
    const previous = parts.at(-1);
    if (previous !== undefined && part[0] <= previous[1]) {
      previous[1] = part[1] > previous[1] ? part[1] : previous[1];
    } else if (part[0] < part[1]) {
      parts.push(part);
    }
  }
  return parts.map(([from, end]) => ({
    key: Buffer.from(from, "latin1"),
    rangeEnd: end === NO_END ? FIRST_KEY : Buffer.from(end, "latin1"),
  }));
}

function endsOf({ key, rangeEnd }: Required<Span>): readonly [from: string, end: string] {
  const [from, end] = [idOf(key), idOf(rangeEnd)];
  return [from, end === "" ? `${from}\0` : end === "\0" ? NO_END : end];
}

async function readableBy(caller: Caller, name: string): Promise<Spans> {
  const { roles } = await caller.read(Users.get, { name });
  const answers = await Promise.all(roles.map((role) => caller.read(Roles.get, { name: role })));
  return answers.flatMap(({ perm }) => perm).filter(({ permType }) => PERMISSION_TYPES[permType]?.includes("read"));
}
