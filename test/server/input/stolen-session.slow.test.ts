/**
 * A stranger writes under a client's session: it knows the number, which is easily counted, and not the secret. The victim's own
 * writes go on, through whichever server, and none is answered from the stranger's.
 */
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import { CloseSessionRequestSchema, PutRequestSchema, RegisterSessionResponseSchema } from "../../../src/api/gen/keyvaluestore_pb.ts";
import { Cluster } from "../../support/cluster.ts";
import { PUT, RawChannel } from "../../support/grpc-call.ts";

const SERVICE = "/keyvaluestore.KeyValueStore";
const SECRET_BYTES = 8;

let cluster: Cluster;
before(async () => {
  cluster = await Cluster.create({ size: 3 });
  cluster.start();
  await cluster.awaitCoordinator();
});
after(async () => cluster.close());

function write(key: string, session: Uint8Array, seq: bigint): Uint8Array {
  return toBinary(PutRequestSchema, create(PutRequestSchema, { key, value: "x", session, seq }));
}

test("the number of a session is not enough to write under it, or to close it", async () => {
  const channels = cluster.servers.map(({ clientAddress }) => new RawChannel(clientAddress));
  for (const [i, victim] of channels.entries()) {
    const registered = await victim.call(`${SERVICE}/RegisterSession`, new Uint8Array());
    const { session } = fromBinary(RegisterSessionResponseSchema, registered.bytes);
    // Given as soon as the server has it, so that the first write finds it there.
    assert.equal((await victim.call(PUT, write(`mine ${i}`, session, 1n))).code, "OK");
    const guessed = session.map((byte, at) => (at < session.length - SECRET_BYTES ? byte : byte ^ 1));
    for (const thief of channels) {
      const stolen = await thief.call(PUT, write(`stolen ${i}`, guessed, 2n));
      assert.match(`${stolen.code} ${stolen.details}`, /^(FAILED_PRECONDITION SESSION_EXPIRED|UNAVAILABLE This server has not heard)/);
      await thief.call(
        `${SERVICE}/CloseSession`,
        toBinary(CloseSessionRequestSchema, create(CloseSessionRequestSchema, { session: guessed })),
      );
    }
    assert.equal((await victim.call(PUT, write(`still mine ${i}`, session, 2n))).code, "OK");
    assert.equal((await victim.get(`still mine ${i}`)).code, "OK");
    assert.equal((await victim.get(`stolen ${i}`)).code, "NOT_FOUND");
  }
  for (const channel of channels) {
    channel.close();
  }
});
