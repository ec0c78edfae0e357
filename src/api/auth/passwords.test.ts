/** Passwords with the real thread, at the lowest cost. */
import { deepEqual, equal, match, ok, rejects } from "node:assert/strict";
import { after, test } from "node:test";
import { BcryptThread } from "./bcrypt-thread.js";
import { isBcryptHash, Passwords, WAITING_MAX } from "./passwords.js";

const passwords = new Passwords(4);
after(() => passwords.close());
const from = (origin: string, isGone = () => false) => ({ origin, isGone });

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
  const thread = new BcryptThread();
  const hash = () => thread.inTurn("", (bcrypt) => bcrypt({ password: "x", salt: 4 }));
  const doomed = hash();
  thread.stop();
  await rejects(doomed);
  ok(isBcryptHash(await hash()));
  thread.stop();
});
