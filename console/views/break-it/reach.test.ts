/** Tests which group of voters has a quorum: more than half, or half with the voter that breaks ties. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { create } from "@bufbuild/protobuf";
import { StatusResponseSchema } from "../../../src/api/gen/admin_pb.ts";
import { reachOf } from "./reach.ts";

/** `sides`: that of each voter, undefined for one that does not work. The first voter breaks ties. */
function reach(sides: ReadonlyArray<number | undefined>): string {
  const voters = sides.map((_, index) => ({ replicaId: BigInt(index + 1) }));
  const status = create(StatusResponseSchema, { voters, configuration: { tieBreak: 1n } });
  const { connected, voters: count, needed } = reachOf(status, ({ replicaId }) => sides[Number(replicaId) - 1]);
  return `${connected} of ${count}, ${needed} needed`;
}

test("the largest group counts, unless a half has the tie-break", () => {
  assert.equal(reach([0, 0, 0, 0, 0]), "5 of 5, 3 needed");
  assert.equal(reach([1, 1, 0, 0, 0]), "3 of 5, 3 needed");
  assert.equal(reach([undefined, 1, undefined, 0, 0]), "2 of 5, 3 needed");
  assert.equal(reach([1, 1, 0, 0]), "2 of 4, 2 needed");
  assert.equal(reach([undefined, 1, 0, 0]), "2 of 4, 3 needed");
  assert.equal(reach([undefined, undefined, undefined]), "0 of 3, 2 needed");
});
