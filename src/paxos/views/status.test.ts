import { doesNotMatch, match } from "node:assert/strict";
import { test } from "node:test";
import { createReplica, step } from "../replica.ts";
import { applyRecord, emptyDurable } from "../terms/record.ts";
import { loneReplica, tickUntil } from "../testing/lone-replica.ts";
import { DISK1, N1, N2 } from "../testing/two-members.ts";
import { blockedSentence } from "./status.ts";

test("blockedSentence of a joining server asks whether the members run only if they refuse connections", () => {
  const state = createReplica({ ...loneReplica(N1, [N1]).options, join: [N2] });
  const durable = emptyDurable(DISK1);
  applyRecord(durable, { kind: "boot", diskId: DISK1, boot: 1, start: 1 });
  step(state, { kind: "start", durable, now: 0 });
  step(state, { kind: "peerGone", address: N2, now: 0 });
  tickUntil(state, 6_000_000);
  match(blockedSentence(state) ?? "", /answered yet: n2:1\. Check that they run/);

  step(state, { kind: "connected", address: N2, now: state.now });
  tickUntil(state, 12_000_000);
  match(blockedSentence(state) ?? "", /answered yet: n2:1\. .*only once their cluster has bootstrapped\.$/);
  doesNotMatch(blockedSentence(state) ?? "", /Check that they run/);
});
