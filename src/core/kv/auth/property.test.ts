/** Random callers, commands and changes of users against the reference model, with snapshots on the way; and damaged commands. */
import { deepEqual, equal, ok } from "node:assert/strict";
import { test } from "node:test";
import { Model } from "../../../../sim/model/model.ts";
import { MalformedBytes } from "../../../base/bytes.ts";
import { LEVEL_MAX } from "../../../base/levels.ts";
import { nextChance, nextInt, type Prng, seedPrng } from "../../../base/prng.ts";
import { SLOW } from "../../../base/testing/run-settings.ts";
import type { KvStore } from "../kv-store.ts";
import { type Command, checkBatch, decodeCommand, encodeSigned, readSignature, type Signature } from "../operations/command.ts";
import { Store } from "../store.ts";
import { randomCommand, randomPrefixQuota, randomRange } from "../testing/generate.ts";
import { chunksOf, DEAF, Recorder, restoreFrom, unlisted } from "../testing/kit.ts";
import { outcomeOf, permit, randomChange, signedPayload, storeWith } from "../testing/users.ts";
import { type Caller, NOBODY, OPERATOR, SERVER } from "./model.ts";
import { checkRange } from "./rights.ts";

const LIMITS = { sessions: 4, replies: 1000, replyBytes: 1e9 };

function randomSignature(prng: Prng, { users }: Model): Signature {
  const user = users.all[nextInt(prng, 0, users.all.length + 1)];
  const caller = (user?.id ?? nextInt(prng, 0, 7)) as Caller;
  return { caller, passwordStamp: user !== undefined && nextChance(prng, 0.95) ? user.passwordRevision : 0 };
}

function randomRequest(prng: Prng, model: Model, slot: number) {
  const isChange = nextChance(prng, 0.4);
  const change = (): Command =>
    nextChance(prng, 0.1) ? randomPrefixQuota(prng) : { kind: "auth", change: randomChange(prng, model.users.all) };
  const command = isChange ? change() : randomCommand(prng, model.revision, slot);
  const signature = isChange && nextChance(prng, 0.8) ? { caller: SERVER, passwordStamp: 0 } : randomSignature(prng, model);
  const session = nextChance(prng, 0.3) ? ([...model.sessions.keys()].at(-1) ?? 0) : 0;
  return { slot, session, seq: nextInt(prng, 0, 12), firstUnacked: 0, command, signature };
}

test("every reply and every right is the model's", SLOW, () => {
  const seen = new Set<string>();
  for (let seed = 1; seed <= 20; seed++) {
    const prng = seedPrng(seed);
    const model = new Model(LIMITS.sessions);
    let store: KvStore = Store.empty(LIMITS);
    for (let slot = 1; slot <= 800; slot++) {
      const request = randomRequest(prng, model, slot);
      const recorder = new Recorder();
      store.startBatch(slot, signedPayload(request.signature, request), recorder, LEVEL_MAX);
      while (!store.continueBatch(nextInt(prng, 1, 9))) {
        // The next slice goes on with the same command.
      }
      const reply = model.request(request, request.command);
      deepEqual(recorder.heard.map((heard) => unlisted(heard.reply))[0], reply, `seed ${seed}, slot ${slot}`);
      seen.add(outcomeOf(reply));
      if (reply.kind === "error" && reply.error.kind === "prefix-full") {
        seen.add(reply.error.prefix === undefined ? "prefix withheld" : "prefix named");
      }
      const [{ caller }, range] = [randomSignature(prng, model), randomRange(prng, 1)];
      equal(
        checkRange(store.auth, caller, "read", range) === undefined,
        model.users.may(caller, "read", range),
        `seed ${seed}, slot ${slot}`,
      );
      deepEqual(
        [...store.auth.tokens.keys()],
        model.users.tokens.map(({ digest }) => digest),
      );
      if (slot % 100 === 0) {
        const chunks = chunksOf(store.openReadView());
        store = restoreFrom(chunks, 3, LIMITS);
        deepEqual(chunksOf(store.openReadView(), 3), chunks);
      }
    }
  }
  const rare = ["permission-denied", "invalid-auth-token", "reply-dropped", "auth-failed", "permission-not-granted", "user-not-found"];
  deepEqual(
    [...rare, "prefix withheld", "prefix named"].filter((kind) => !seen.has(kind)),
    [],
  );
});

test("a signed command is read as it was written", () => {
  const prng = seedPrng(1);
  for (let i = 0; i < 500; i++) {
    const signature = { caller: nextInt(prng, 1, 2 ** 32) as Caller, passwordStamp: nextInt(prng, 0, 2 ** 32) };
    const command: Command = { kind: "auth", change: randomChange(prng, []) };
    const [encoded, read] = [encodeSigned(signature, command), { caller: NOBODY, passwordStamp: 0 }];
    readSignature(encoded, 0, encoded.length, read);
    deepEqual([read, decodeCommand(encoded)], [signature, command]);
  }
});

test("a damaged batch is found malformed before it is accepted, or else can be applied", () => {
  const prng = seedPrng(2);
  const store = storeWith({ ann: [permit("readwrite", "a", "c")] });
  let applied = 0;
  for (let i = 0; i < 5000; i++) {
    const command: Command = i % 2 === 0 ? { kind: "auth", change: randomChange(prng, []) } : randomCommand(prng, 1, 1);
    const payload = signedPayload({ caller: OPERATOR, passwordStamp: 0 }, { session: 0, seq: 1, firstUnacked: 0, command });
    const length = nextChance(prng, 0.3) ? nextInt(prng, 1, 12) : payload.length - 6;
    payload[nextInt(prng, 6, Math.min(payload.length, 40))] = nextInt(prng, 0, nextChance(prng, 0.5) ? 36 : 256);
    payload.fill(length, 5, length < 12 ? 6 : 5); // the command's length, if it is cut short
    const damaged = length < 12 ? payload.subarray(0, 6 + length) : payload;
    try {
      checkBatch(damaged);
    } catch (error) {
      ok(error instanceof MalformedBytes, String(error));
      continue;
    }
    store.applyBatch(store.appliedSlot + 1, damaged, DEAF, LEVEL_MAX);
    applied++;
  }
  ok(applied > 500 && applied < 4500, `${applied} were applied`);
  equal(restoreFrom(chunksOf(store.openReadView())).stateHash(), store.stateHash());
});
