/** Groups of several requests, in the store and in the simulator's model. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Replay } from "../../../../sim/checkers/store/replay.ts";
import { Store } from "../store.ts";
import { DEAF, payloadOf } from "../testing/kit.ts";

test("a group uses its session once, so a session that the group registers is evicted after it", () => {
  const register = { kind: "registerSession", nonce: 1n, secret: new Uint8Array() } as const;
  const put = { kind: "put", key: Uint8Array.of(1), value: Uint8Array.of(1) } as const;
  const anew = { session: 0, seq: 0, firstUnacked: 0, command: register };
  const group = [register, put].map((command, at) => ({ session: 1, seq: at + 1, firstUnacked: 1, command }));
  const store = Store.empty({ sessions: 2, replies: 1000, replyBytes: 1e9 });
  const replay = new Replay(() => {}, 2);
  for (const [at, requests] of [[anew], group, [anew], [{ session: 1, seq: 3, firstUnacked: 3, command: put }]].entries()) {
    store.applyBatch(at + 1, payloadOf(requests), DEAF);
    replay.apply(at + 1, payloadOf(requests), 0);
  }
  assert.deepEqual([...replay.model.sessions.keys()], [2, 3]);
  assert.deepEqual([replay.revision, store.revision], [2, 2]);
});
