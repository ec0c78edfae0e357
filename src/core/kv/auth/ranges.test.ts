/** The check of rights against a plain model: users with many small roles, whose ranges overlap, touch, and leave gaps of one key. */
import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import { nextInt, type Prng, seedPrng } from "../../../base/prng.ts";
import { SEED } from "../../../base/testing/run-settings.ts";
import { bytes } from "../testing/kit.ts";
import { permit } from "../testing/users.ts";
import { AuthTable } from "./auth-table.ts";
import { loadUsers } from "./listing.ts";
import { type Access, FIRST_USER } from "./model.ts";
import { covers } from "./ranges.ts";
import { checkRange, readableBy } from "./rights.ts";

/** Ascending, with keys that follow each other directly. Each stands for all keys up to the next, or for itself if that follows it. */
const KEYS = ["\0", "\0\0", "a", "a\0", "a\0\0", "ab", "ab\0", "b", "b\0", "c", "c\0"];
const SINGLE_KEYS = KEYS.filter((key) => KEYS.includes(`${key}\0`));
const OPEN = "\0";

type Span = { key: string; end: string };
type Right = Span & { type: Access | "readwrite" };

const pick = <T>(prng: Prng, from: readonly T[]): T => from[nextInt(prng, 0, from.length)] as T;
const some = <T>(prng: Prng, most: number, make: () => T): T[] => Array.from({ length: nextInt(prng, 0, most + 1) }, make);

function randomSpan(prng: Prng, longest: number): Span {
  const from = nextInt(prng, 0, KEYS.length);
  const length = nextInt(prng, 0, longest + 1);
  return length === 0 ? { key: pick(prng, SINGLE_KEYS), end: "" } : { key: KEYS[from] ?? "", end: KEYS[from + length] ?? OPEN };
}

function keysIn({ key, end }: Span): string[] {
  return KEYS.filter((other) => (end === "" ? other === key : other >= key && (end === OPEN || other < end)));
}

/** The model: each key needs one right that holds it. */
function holds(rights: readonly Right[], access: Access, span: Span): boolean {
  return keysIn(span).every((key) => rights.some((right) => right.type.includes(access) && keysIn(right).includes(key)));
}

function roleOf(rights: readonly Right[], index: number) {
  return { name: `${index}`, permissions: rights.map(({ type, key, end }) => permit(type, key, end)) };
}

test("a range is allowed exactly if each of its keys is, by any of the user's roles", () => {
  const prng = seedPrng(SEED);
  const randomRole = () => some(prng, 4, (): Right => ({ ...randomSpan(prng, 3), type: pick(prng, ["read", "write", "readwrite"]) }));
  const seen = { denied: 0, byOne: 0, bySeveral: 0 };
  for (let round = 0; round < 200; round++) {
    const auth = new AuthTable();
    const roles = some(prng, 6, randomRole);
    const user = { name: "ann", passwordHash: bytes(""), noPassword: true, roles: roles.map((_, index) => `${index}`) };
    loadUsers(auth, { isEnabled: false, revision: 2, users: [user], roles: roles.map(roleOf) });
    auth.isEnabled = true;
    for (let step = 0; step < 40; step++) {
      if (step % 10 === 9 && roles.length > 0) {
        const [index, changed] = [nextInt(prng, 0, roles.length), randomRole()];
        roles[index] = changed;
        auth.setRole(roleOf(changed, index));
      }
      const [span, access] = [randomSpan(prng, 7), pick(prng, ["read", "write"] as const)];
      const range = { key: bytes(span.key), rangeEnd: span.end === "" ? undefined : bytes(span.end) };
      const expected = holds(roles.flat(), access, span);
      const what = JSON.stringify({ access, span, roles });
      equal(checkRange(auth, FIRST_USER, access, range) === undefined, expected, what);
      equal(covers(readableBy(auth, FIRST_USER), range.key, range.rangeEnd), holds(roles.flat(), "read", span), what);
      seen[expected ? (roles.some((role) => holds(role, access, span)) ? "byOne" : "bySeveral") : "denied"]++;
    }
  }
  deepEqual(
    Object.entries(seen).filter(([, count]) => count < 100),
    [],
  );
});
