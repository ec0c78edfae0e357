/** Passwords with the real thread, at the lowest cost. */

import { deepEqual, equal, match, ok, rejects } from "node:assert/strict";
import { after, test } from "node:test";
import { nodePorts } from "../../testing/users-of.ts";
import { isBcryptHash, Passwords, WAITING_MAX } from "./passwords.ts";

const passwords = new Passwords({ ...nodePorts(), cost: 4 });
after(() => passwords.close());
const from = (origin: string, isGone = () => false, port = 1) => ({ origin, connection: `${origin}:${port}`, isGone });

test("only the password of a hash matches it, also once it is remembered", async () => {
  const [hash, other] = await Promise.all([passwords.hash("pässword", from("a")), passwords.hash("other", from("a"))]);
  match(hash, /^\$2b\$04\$/);
  ok(isBcryptHash(hash));
  const check = (password: string, against: string | undefined) => passwords.check({ name: "n", password, hash: against }, from("a"));
  const verdicts = [check("pässword", hash), check("pässword", hash), check("", hash), check("pässword", other), check("", undefined)];
  deepEqual(await Promise.all(verdicts), [true, true, false, false, false]);
});

test("as in etcd, the bytes after the 72nd do not count", async () => {
  const hash = await passwords.hash("é".repeat(36), from("b"));
  equal(await passwords.check({ name: "n", password: "é".repeat(50), hash }, from("b")), true);
});

test("a remembered password is answered while the thread works for others", async () => {
  const hash = await passwords.hash("good", from("c"));
  const login = () => passwords.check({ name: "n", password: "good", hash }, from("c"));
  await login();
  const busy = passwords.hash("x", from("c")).then(() => "hash");
  equal(await Promise.race([busy, Promise.all(Array.from({ length: 200 }, login)).then(() => "logins")]), "logins");
  await busy;
});

test("a wrong guess holds up the next of its address, even if its sender has left, but nobody else", async () => {
  const hash = await passwords.hash("good", from("d"));
  const order: string[] = [];
  const login = (origin: string, password: string, isGone?: () => boolean) =>
    passwords
      .check({ name: "n", password, hash }, from(origin, isGone))
      .catch(() => "left")
      .then((verdict) => order.push(`${origin} ${verdict}`));
  await login("d", "good");
  let asked = 0;
  await Promise.all([login("guesser", "bad", () => asked++ > 0), login("guesser", "good"), login("d", "good")]);
  deepEqual(order, ["d true", "d true", "guesser left", "guesser true"]);
});

/** Sends `attempts` and then the right password, and returns how many were judged before it. The others are then given up. */
async function judgedBeforeHer(origin: string, attempts: readonly { readonly name: string; readonly port: number }[]): Promise<number> {
  const hash = await passwords.hash(origin, from(origin));
  const judged = new Set<number>();
  let isOver = false;
  const guesses = attempts.map(({ name, port }, at) => {
    let asked = 0;
    const isGone = (): boolean => {
      if (++asked === 2) {
        judged.add(at); // once in its lane, and once before the thread takes it
      }
      return isOver;
    };
    return passwords.check({ name, password: `guess ${at}`, hash }, from(origin, isGone, port)).catch(() => false);
  });
  equal(await passwords.check({ name: "ada", password: origin, hash }, from(origin, undefined, 0)), true);
  isOver = true;
  const { size } = judged;
  deepEqual(new Set(await Promise.all(guesses)), new Set([false]));
  return size;
}

test("a user passes the guesses for her name that wait on other connections of her address, even a flood of them", async () => {
  const judged = await judgedBeforeHer(
    "nat",
    Array.from({ length: WAITING_MAX }, (_, at) => ({ name: "ada", port: 1 + (at % 5) })),
  );
  ok(judged <= 6, `${judged} guesses were judged`); // the first of each connection, and the one that begins as she is answered
});

test("she also passes guesses for many other names", async () => {
  const judged = await judgedBeforeHer(
    "spray",
    Array.from({ length: 100 }, (_, at) => ({ name: `user ${at}`, port: 1 })),
  );
  ok(judged <= 3, `${judged} guesses went first`);
});

test("on the guesser's own connection, she waits for no answer to a guess", async () => {
  const hash = await passwords.hash("good", from("shared"));
  const login = (password: string) => passwords.check({ name: "ada", password, hash }, from("shared"));
  await login("good");
  await login("old");
  await Promise.all(Array.from({ length: 8 }, () => login("old"))); // the pause is now at its longest
  const guess = login("guess");
  equal(await Promise.race([guess, login("good")]), true);
  await guess;
});

test("a connection that has failed is refused at the bound", async () => {
  let isGone = false;
  const guess = (password: string) =>
    passwords.check(
      { name: "ada", password, hash: undefined },
      from("bound", () => isGone),
    );
  await guess("first");
  const flood = Promise.allSettled(Array.from({ length: WAITING_MAX }, (_, at) => guess(String(at))));
  await rejects(guess("one more"), /too many requests/);
  isGone = true;
  await flood;
});

test("clients with an old password do not hold up one at their address that has the new one", async () => {
  const hash = await passwords.hash("new", from("proxy"));
  const login = (password: string) => passwords.check({ name: "n", password, hash }, from("proxy"));
  await login("new");
  await login("old");
  const stale = Array.from({ length: 3 }, () => login("old"));
  equal(await Promise.race([...stale, login("new")]), true);
  deepEqual(await Promise.all(stale), [false, false, false]);
});

test("a flood is refused at its bound, and another address still gets in", async () => {
  let isGone = false;
  const flooder = from("flood", () => isGone);
  const flood = Promise.allSettled(Array.from({ length: WAITING_MAX }, () => passwords.hash("x", flooder)));
  await rejects(passwords.hash("x", flooder), /etcdserver: too many requests/);
  ok(isBcryptHash(await passwords.hash("x", from("other"))));
  isGone = true;
  const made = (await flood).filter(({ status }) => status === "fulfilled").length;
  ok(made < 4, `${made} hashes were made for the flood`);
});

test("large calls reach the bound sooner", async () => {
  const large = passwords.hash("x", from("e"), WAITING_MAX * 4096);
  await rejects(passwords.hash("x", from("e")), /too many requests/);
  await large;
});

test("a thread that ends fails its hash, and the next one starts another", async () => {
  const { crypto } = nodePorts();
  const hash = () => crypto.bcrypt("x", 4);
  const doomed = hash();
  crypto.close();
  await rejects(doomed);
  ok(isBcryptHash(await hash()));
  crypto.close();
});

test("a connection that repeats a known wrong password goes after the user's", async () => {
  const hash = await passwords.hash("good", from("again"));
  const order: number[] = [];
  const login = (password: string, port: number) =>
    passwords.check(
      { name: "ada", password, hash },
      from("again", () => order.push(port) < 0, port),
    );
  await login("good", 0);
  await login("old", 1);
  await login("old", 2);
  order.length = 0;
  await Promise.all([login("old", 1), login("old", 2), login("good", 0)]);
  deepEqual(order, [1, 0, 2]);
});

test("a new connection cannot take all places before its first failure", async () => {
  const hash = await passwords.hash("good", from("greedy"));
  let isGone = false;
  const login = (password: string, port: number) =>
    passwords.check(
      { name: "ada", password, hash },
      from("greedy", () => isGone, port),
    );
  const flood = Promise.allSettled(Array.from({ length: 2 * WAITING_MAX }, () => login("bad", 1)));
  equal(await login("good", 2), true);
  isGone = true;
  await flood;
});

test("an address gets at most 20 guesses a second for a name, even if it waits for no answer", async () => {
  const guess = (i: number) => {
    let asked = 0;
    const leaving = from("impatient", () => asked++ > 0);
    return rejects(passwords.check({ name: "n", password: `guess ${i}`, hash: undefined }, leaving));
  };
  const start = performance.now();
  await Promise.all([1, 2, 3, 4, 5].map(guess));
  ok(performance.now() - start >= 200);
});

test("a check whose bcrypt thread fails admits nobody, and the next one gets a new thread", async () => {
  const hash = await passwords.hash("right", from("z"));
  await rejects(passwords.check({ name: "z", password: "right", hash: "no hash" }, from("z")), /Invalid salt/);
  equal(await passwords.check({ name: "z", password: "right", hash }, from("z")), true);
});
