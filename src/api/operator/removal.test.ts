/** Tests the text that an operator sees before removing a member. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { create } from "@bufbuild/protobuf";
import { type StatusResponse, StatusResponseSchema } from "../gen/admin_pb.ts";
import { removalLines, removalObstacle } from "./removal.ts";
import { answer, type Init, paxos } from "./testing/answers.ts";

const viewOf = (changes: Init = {}): StatusResponse => create(StatusResponseSchema, answer(2, changes));
const voter = (id: number) => ({ replicaId: BigInt(id), paxosAddress: paxos(id), kind: "voter" });

test("how many vote and may fail, now and afterwards", () => {
  const [votes] = removalLines(viewOf(), voter(1));
  assert.equal(votes, "Now 3 servers vote, and 1 may fail. Afterwards 2 servers vote, and none may fail.");
  const voters = [1, 2, 3].map((id) => ({ replicaId: BigInt(id), paxosAddress: paxos(id), live: id !== 3 }));
  const [dead] = removalLines(viewOf({ voters }), voter(3));
  assert.equal(dead, "Now 3 servers vote, and none may fail. Afterwards 2 servers vote, and none may fail.");
});

test("the coordinator hands over, an observer costs nothing, the only voter stays", () => {
  assert.ok(removalLines(viewOf(), voter(2)).includes("It coordinates now, and hands over first."));
  assert.match(removalLines(viewOf(), { ...voter(4), kind: "observer" })[0] ?? "", /^It has no vote/);
  const alone = viewOf({ voters: [{ replicaId: 2n, paxosAddress: paxos(2), live: true }] });
  assert.deepEqual(removalLines(alone, voter(2)), ["It is the only voter, and a cluster needs one. Add a server first."]);
});

test("a removal that would leave no quorum is ruled out, unless the coordinator could break the tie", () => {
  const voters = [1, 2, 3].map((id) => ({ replicaId: BigInt(id), paxosAddress: paxos(id), live: id !== 3 }));
  assert.match(removalObstacle(viewOf({ quorum: "majority", voters }), voter(1)) ?? "", /too few voters would answer/);
  assert.equal(removalObstacle(viewOf({ quorum: "majority", voters }), voter(3)), undefined);
  assert.equal(removalObstacle(viewOf({ quorum: "shrinking", minVoters: 1, voters }), voter(1)), undefined);
});

test("doing nothing is advised only where the vote comes back by itself", () => {
  const advice = /Then do nothing/;
  assert.match(removalLines(viewOf({ removeAfterMs: 60_000n }), voter(1)).join(" "), advice);
  assert.doesNotMatch(removalLines(viewOf(), voter(1)).join(" "), advice);
});

test("under quorum majority a vote stays, and half of the voters can remove nobody", () => {
  assert.match(removalLines(viewOf({ quorum: "majority" }), voter(1)).join(" "), /it keeps its vote/);
  const voters = [1, 2].map((id) => ({ replicaId: BigInt(id), paxosAddress: paxos(id), live: id === 2 }));
  assert.match(removalLines(viewOf({ quorum: "majority", voters }), voter(1)).join(" "), /^Too few voters answer/);
});
