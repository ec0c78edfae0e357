/** Two servers on copies of one disk: the one that ran before stays, and a copy that is older than what peers remember is told so. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { ReplicaState } from "../replica.ts";
import { SLOT_ZERO } from "../terms/ids.ts";
import { EMPTY_BEGINNING } from "../terms/message.ts";
import { acquainted, HELLO, hear, LINEAGE, N2 } from "../testing/two-members.ts";
import { isCounted } from "./peers.ts";

/** n2 says Hello in a life of this number. Whether n1 reminds it that its disk lacks something. */
function isReminded(state: ReplicaState, life: { readonly boot: number; readonly start: number; readonly startBefore: number }): boolean {
  const { boot, ...numbers } = life;
  const effects = hear(state, { ...HELLO, boot, beginning: { ...EMPTY_BEGINNING, ...numbers }, decided: SLOT_ZERO });
  return effects.some((effect) => effect.kind === "send" && effect.message.kind === "reminder");
}

test("a copy of a disk that is started under its server's address takes no vote from that server, also when it starts again", () => {
  const state = acquainted(LINEAGE);
  for (let round = 0; round < 3; round++) {
    assert.ok(!isReminded(state, { boot: 3, start: 33, startBefore: 2 }), "the copy says Hello");
    assert.ok(!isReminded(state, { boot: 2, start: 2, startBefore: 1 }), "the server goes on");
  }
  assert.ok(!isReminded(state, { boot: 3, start: 3, startBefore: 2 }), "the server starts again");
  const peer = state.peers.get(N2);
  assert.ok(peer !== undefined && isCounted(state, peer));
  assert.ok(isReminded(state, { boot: 3, start: 44, startBefore: 1 }), "an older copy is put back");
});
