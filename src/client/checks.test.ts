/** Wrong arguments, as plain JavaScript may pass them. Nothing listens at the client's address: each must be refused before it dials. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { inspect } from "node:util";
import { z } from "zod";
import { bytes, connect, json } from "./index.ts";

const db = connect("127.0.0.1:1");
const wrong = (value: unknown): never => value as never;

const ARGUMENTS: ReadonlyArray<readonly [() => unknown, RegExp]> = [
  [() => connect(wrong({ hosts: "a:1" })), /^endpoints is of type object; expected at least one address/],
  [() => connect("localhost"), /has no port; .* 127.0.0.1:8000, localhost:8000, \[::1\]:8000 or db1.example.org:8000$/],
  [() => connect("a:1", { silenceMs: 1 }), /^silenceMs is 1; expected .* at least 500$/],
  [() => connect("a:1", { login: wrong({ username: "a" }) }), /^login.user is undefined/],
  [() => db.get(wrong(null)), /^the key is null; expected a string or a Uint8Array$/],
  [() => db.put(wrong(7), "1"), /^the key is 7;/],
  [() => db.delete(""), /^the key is ''/],
  [() => db.get("\ud800"), /half of a surrogate pair$/],
  [() => db.get("a", { at: 0 }), /^at is 0; expected a whole number of at least 1$/],
  [() => db.get("a", { signal: wrong(new AbortController()) }), /expected an AbortSignal$/],
  [() => db.namespace(wrong(undefined)), /^the namespace is undefined/],
  [() => db.as(wrong(json)), /such as json\(\)$/],
  [() => db.deleteRange(wrong(undefined)), /^the range is undefined/],
  [() => db.deleteRange(wrong({})), /expected \{ prefix \} or \{ from, to \}$/],
  [() => db.deleteRange({ prefix: wrong(undefined) }), /^prefix is undefined/],
  [() => db.getAll(wrong("app/")), /^the range is 'app\/'/],
  [() => db.keys(undefined, { limit: -1 }).toArray(), /^limit is -1/],
  [() => db.put("a", "1", { ttlSeconds: 0.5 }), /^ttlSeconds is 0.5/],
  [() => db.put("a", "1", { ttlSeconds: 5, lease: "1" }), /not both$/],
  [() => db.put("a", "1", { lease: wrong(Promise.resolve()) }), /await db.lease\(\)/],
  [() => db.replace(wrong(undefined), "1"), /^the entry is undefined/],
  [() => db.namespace("a/").replace({ keyBytes: Buffer.from("b/k"), revision: 2 }, "1"), /a key in the namespace 'a\/'$/],
  [() => db.txn((step) => wrong({ if: [step.get("a")], do: [] })), /^plan.if is/],
  [() => db.transact((tx) => tx.in(connect("a:1"))), /a view of the same client$/],
  [() => db.watch("a", { after: wrong("5") }), /^after is '5'/],
  [() => db.deleteRange(wrong({ prefix: "log/", to: "log/2020" })), /^the range has both a prefix and ends/],
  [() => db.getAll(undefined, { after: wrong(5) }), /^after is 5; expected a string/],
  [() => db.history("a", wrong({ after: "a" })).toArray(), /give a revision as `at`/],
  [() => db.transact((tx) => tx.getAll({ prefix: "" }, { limit: -1 })), /^limit is -1/],
  [() => db.transact((tx) => tx.getAll({ prefix: "" }, wrong({ at: 3 }))), /reads the newest revision/],
  [() => db.transact((tx) => tx.put("a", "1", { ttlSeconds: 5, lease: "1" })), /not both$/],
  [() => db.transact((tx) => tx.add(wrong(db), "1")), /^the queue is/],
  [() => db.transact((tx) => tx.add(connect("a:1").queue("q"), "1")), /of the same client$/],
  [() => db.queue(""), /^the name is ''/],
  [() => db.queue("q").add("1", wrong({ delay: 5 })), /did you mean delayMs\?$/],
  [() => db.queue("q").add("1", { delayMs: 1e15 }), /at most 100 years$/],
  [() => db.queue("q").add("1", wrong({ priority: 1 })), /no priorities/],
  [() => db.queue("q").work(wrong({})), /^the handler is/],
  [() => db.queue("q").work(assert.fail as never, wrong({ attempts: 3 })), /did you mean tries\?$/],
  [() => db.queue("q").work(assert.fail as never, { concurrency: 0 }), /^concurrency is 0/],
  [() => db.queue("q").work(assert.fail as never, { ttlSeconds: 0 }), /^ttlSeconds is 0/],
  [() => db.queue("q").retry(wrong(undefined)), /^the id is undefined/],
  [() => db.put("a", "1", wrong(60)), /^options is 60/],
  [() => db.lock("a", wrong(new AbortController().signal)), /^options is of type object/],
  [() => db.lock("a", wrong({}), wrong(assert.fail)), /lock\(name, work, options\)$/],
  [() => db.lock("a", wrong(Promise.resolve())), /^the work is/],
  [() => connect("a:1", { observe: wrong(console) }), /^observe is/],
  [() => db.lock(""), /^the name is ''/],
  [() => db.deleteRange(wrong({ from: "app/1", end: "app/2" })), /^unknown field end in the range; did you mean to\?$/],
  [() => db.deleteRange(wrong({ from: "a", range_end: "" })), /did you mean to\?$/],
  [() => db.deleteRange(wrong({ from: "a", too: "b" })), /did you mean to\?$/],
  [() => db.deleteRange(wrong({ from: "a", upTo: "b" })), /did you mean to\?$/],
  [() => db.deleteRange(wrong({ prefix: "a", limit: 1 })), /a deletion has no limit/],
  [() => db.txn((step) => ({ if: [], do: [step.delete(wrong({ from: "a", end: "b" }))] })), /did you mean to\?$/],
  [() => db.deleteRange({ prefix: "a" }, wrong({ after: "a1" })), /only a listing goes on after a key/],
  [() => db.deleteRange(wrong({ prefix: "a", after: "a1" })), /only a listing goes on after a key/],
  [() => db.count({ prefix: "a" }, wrong({ after: "a1" })), /only a listing goes on after a key/],
  [() => db.live({ prefix: "a" }, wrong({ after: "a1" })), /only a listing goes on after a key/],
  [() => db.live({ prefix: "a" }, wrong({ limit: 1 })), /all keys of its range$/],
  [() => db.txn((step) => ({ if: [], do: [Object(step).delete({ prefix: "a" }, { limit: 1 })] })), /a deletion has no limit/],
  [() => db.txn((step) => wrong({ if: [], do: [], otherwise: [step.get("a")] })), /did you mean else\?$/],
  [() => db.put("a", "1", wrong({ ttl: 1 })), /^unknown field ttl in the options; did you mean ttlSeconds\?$/],
  [() => db.update("a", () => "1", wrong({ ttlSecond: 1 })), /did you mean ttlSeconds\?$/],
  [() => db.put("a", "1", wrong({ ifAbsent: true })), /use create, replace or txn$/],
  [() => db.watch("app/", wrong({ prefix: true })), /such as \{ prefix: "app\/" \}/],
  [() => db.get("app/", wrong({ prefix: true })), /such as \{ prefix: "app\/" \}/],
  [() => db.delete("app/", wrong({ prefix: true })), /such as \{ prefix: "app\/" \}/],
  [() => db.get("a", wrong({ revision: 7 })), /did you mean at\?$/],
  [() => db.watch("a", wrong({ startRevision: 7 })), /did you mean after\?$/],
  [() => db.watch(wrong({ prefix: "a", after: 7 })), /belongs in the options/],
  [() => db.getAll(wrong({ prefix: "a", limit: 1 })), /belongs in the options/],
  [() => db.watch(wrong({ prefix: "a", previous: true })), /belongs in the options/],
  [() => db.watch("a", wrong({ prevKv: true })), /did you mean previous\?$/],
  [() => db.watch("a", { previous: wrong(1) }), /^previous is 1; expected true or false$/],
  [() => db.lease(wrong({ ttl: 3600 })), /did you mean ttlSeconds\?$/],
  [() => db.deleteRange({ prefix: "a" }, wrong({ dryRun: true })), /read the keys$/],
  [() => db.deleteRange(wrong({ prefix: "a", dryRun: true })), /read the keys$/],
  [() => db.getAll(undefined, { reverse: wrong(1) }), /^reverse is 1; expected true or false$/],
  [() => connect("a:1", wrong({ credentials: {} })), /did you mean tls\?$/],
  [() => connect("a:1", wrong({ auth: {} })), /did you mean login\?$/],
  [() => connect("a:1", wrong({ credentials: {}, auth: {} })), /did you mean tls\?.*did you mean login\?$/],
  [() => connect("a:1", { tls: wrong({ rootCertificate: "x" }) }), /did you mean ca\?$/],
  [() => connect("a:1", { tls: { insecureSkipVerify: wrong("false") } }), /true or false, not text$/],
  [() => connect(undefined, wrong({ hosts: "a:1" })), /the first argument$/],
];

const VALUES: ReadonlyArray<readonly [() => unknown, RegExp]> = [
  [() => db.put("a", wrong({})), /^the value of 'a' cannot be stored: it is of type object; .*json\(\)/],
  [() => db.put("a", "\ud800"), /half of a surrogate pair$/],
  [() => db.as(bytes).put("a", wrong([1])), /expected a string or a Uint8Array$/],
  [() => db.as(json()).put("a", undefined), /JSON has no form/],
  [() => db.as(json()).put("a", Number.NaN), /stored: it is NaN, and would read back as null;/],
  [() => db.as(json()).put("a", { rate: [1 / 0] }), /stored: rate\[0\] is Infinity,/],
  [() => db.as(json()).put("a", new Map([["b", 1]])), /stored: it is a Map,/],
  [() => db.as(json()).put("a", { tags: new Set([1]) }), /stored: tags is a Set,/],
  [() => db.as(json()).put("a", Promise.resolve(1)), /stored: it is a Promise, .*; await it$/],
  [() => db.as(json(z.object({ port: z.number() }))).put("a", wrong({ port: "80" })), /stored: port: .*expected number/],
  [() => db.as(json(z.string().refine(async () => true))).put("a", "1"), /asynchronous/],
];

for (const [code, cases] of Object.entries({ "invalid-argument": ARGUMENTS, "bad-value": VALUES })) {
  test(`mistakes that are refused with ${code}`, async () => {
    for (const [call, message] of cases) {
      await assert.rejects(async () => await call(), { name: "StoreError", code, outcome: "not-applied", message });
    }
  });
}

test("a client that is logged shows none of its settings", () => {
  assert.equal(inspect(connect("a:1", { login: { user: "root", password: "secret" } }), { depth: null }), "StoreClient {}");
});

test("a field that changes no result gets one warning, and the call goes on", async (t) => {
  const { mock } = t.mock.method(process, "emitWarning", () => {});
  const calls = [
    () => db.getAll(wrong({ prefix: "", stale: true })),
    () => db.get("a", wrong({ timeout: 100, prefix: false, unset: undefined })),
    () => db.put("a", "1", wrong({ ttl: 1, ttlSeconds: 1 })),
    () => db.get("a", { stale: wrong("yes") }),
    () => connect("127.0.0.1:1", wrong({ endpoints: "127.0.0.1:1", logging: true })).revision(),
  ];
  for (const call of [...calls, ...calls]) {
    await assert.rejects(call, { code: "connection" });
  }
  assert.deepEqual(
    mock.calls.map(({ arguments: [message] }) => String(message).split(";")[0]),
    [
      "unknown field stale in the range is ignored",
      "unknown field timeout in the options is ignored",
      "unknown field prefix in the options is ignored",
      "unknown field ttl in the options is ignored",
      "stale is ignored: expected true or false",
      "unknown field endpoints in the options of connect is ignored",
      "unknown field logging in the options of connect is ignored",
    ],
  );
});
