/** Wrong arguments, as plain JavaScript may pass them. Nothing listens at the client's address: each must be refused before it dials. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { inspect } from "node:util";
import { z } from "zod";
import { bytes, connect, json } from "./index.js";

const db = connect("127.0.0.1:1");
const wrong = (value: unknown): never => value as never;

const ARGUMENTS: ReadonlyArray<readonly [() => unknown, RegExp]> = [
  [() => connect(wrong({ hosts: "a:1" })), /^endpoints is of type object; expected at least one address/],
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
  [() => db.deleteRange({ prefix: "log/", to: "log/2020" }), /^the range is/],
  [() => db.put("a", "1", wrong(60)), /^options is 60/],
  [() => db.lock("a", wrong(new AbortController().signal)), /^options is of type object/],
  [() => db.lock("a", wrong({}), wrong(assert.fail)), /lock\(name, work, options\)$/],
  [() => db.lock("a", wrong(Promise.resolve())), /^the work is/],
  [() => connect("a:1", { observe: wrong(console) }), /^observe is/],
  [() => db.lock(""), /^the name is ''/],
];

const VALUES: ReadonlyArray<readonly [() => unknown, RegExp]> = [
  [() => db.put("a", wrong({})), /^the value of 'a' cannot be stored: it is of type object; .*json\(\)/],
  [() => db.put("a", "\ud800"), /half of a surrogate pair$/],
  [() => db.as(bytes).put("a", wrong([1])), /expected a string or a Uint8Array$/],
  [() => db.as(json()).put("a", undefined), /JSON has no form/],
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
