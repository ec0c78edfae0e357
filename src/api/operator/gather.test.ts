/** Tests how servers are found, through fakes that name each other. */
import assert from "node:assert/strict";
import { after, test } from "node:test";
import { create } from "@bufbuild/protobuf";
import { status } from "@grpc/grpc-js";
import { FakeFailure, freePort, startFakeServer } from "../../client/testing/fake-server.ts";
import { AdminClient } from "../../connect/admin-client.ts";
import { StatusResponseSchema } from "../gen/admin_pb.ts";
import { gatherStatus } from "./gather.ts";
import { judge } from "./health.ts";
import { answer, type Init, paxos } from "./testing/answers.ts";

const cleanups: Array<() => void> = [];
after(() => {
  for (const cleanup of cleanups) {
    cleanup();
  }
});

test("one endpoint finds all servers; those that do not answer are rows; nobody is asked under two names", async () => {
  const gone = await freePort();
  const members: Array<{ replicaId: bigint; paxosAddress: string; clientAddress: string }> = [];
  const asked: string[] = [];
  const fakeAnswer = (id: number) => (): Init => {
    asked.push(String(id));
    return answer(id, { members });
  };
  const one = await startFakeServer({ status: fakeAnswer(1) });
  const two = await startFakeServer({ status: fakeAnswer(2) });
  members.push({ replicaId: 1n, paxosAddress: paxos(1), clientAddress: `localhost:${one.port}` });
  members.push({ replicaId: 2n, paxosAddress: paxos(2), clientAddress: two.endpoint });
  members.push({ replicaId: 3n, paxosAddress: paxos(3), clientAddress: `127.0.0.1:${gone}` });
  members.push({ replicaId: 4n, paxosAddress: paxos(4), clientAddress: "" });
  const client = new AdminClient({ endpoints: [one.endpoint] });
  cleanups.push(() => {
    client.close();
    one.kill();
    two.kill();
  });
  const rows = await gatherStatus(client, [one.endpoint]);
  assert.deepEqual(
    rows.map((found) => [found.replicaId, found.endpoint, found.paxosAddress, found.status !== undefined]),
    [
      [1, one.endpoint, paxos(1), true],
      [2, two.endpoint, paxos(2), true],
      [3, `127.0.0.1:${gone}`, paxos(3), false],
      [4, "", paxos(4), false],
    ],
  );
  assert.match(rows[2]?.error ?? "", /connection refused/);
  assert.equal(rows[3]?.error, "not heard from yet, so its client address is not known");
  assert.deepEqual(asked, ["1", "2"]);
});

test("a server that is not a member and gone is missed by nobody; one that knocks is a row", async () => {
  const members: Init["members"] = [
    { replicaId: 7n, paxosAddress: paxos(7), clientAddress: "", kind: "other", live: false },
    { replicaId: 0n, paxosAddress: paxos(8), clientAddress: "", kind: "other", live: true },
  ];
  const fake = await startFakeServer({ status: () => answer(1, { members, voters: [] }) });
  const client = new AdminClient({ endpoints: [fake.endpoint] });
  cleanups.push(() => {
    client.close();
    fake.kill();
  });
  assert.deepEqual(
    (await gatherStatus(client, [fake.endpoint])).map((found) => found.paxosAddress),
    [paxos(1), paxos(8)],
  );
});

test("a server that has moved is not missing at the address that the members know", async () => {
  const members = [1, 2].map((id) => ({ replicaId: BigInt(id), paxosAddress: paxos(id), kind: "voter" }));
  const moved = create(StatusResponseSchema, answer(1, { paxosAddress: paxos(9), members, voters: members }));
  const rows = await gatherStatus({ status: () => Promise.resolve(moved) }, ["10.0.0.9:8000"]);
  assert.deepEqual(
    rows.map((found) => found.paxosAddress),
    [paxos(9), paxos(2)],
  );
});

/** A server that restarted after others died knows them from its list, but not their client addresses. */
const UNHEARD: Init["members"] = [2, 3].map((id) => ({ replicaId: BigInt(id), paxosAddress: paxos(id), clientAddress: "", kind: "voter" }));

test("a server is counted once where the one that answers does not know its client address", async () => {
  const fake = await startFakeServer({ status: () => answer(1, { members: UNHEARD }) });
  const client = new AdminClient({ endpoints: [fake.endpoint] });
  cleanups.push(() => {
    client.close();
    fake.kill();
  });
  const [second, third] = [`127.0.0.1:${await freePort()}`, `127.0.0.1:${await freePort()}`];
  const rows = await gatherStatus(client, [fake.endpoint, second, third]);
  assert.deepEqual(
    rows.map((found) => [found.replicaId, found.paxosAddress, found.endpoint]),
    [
      [1, paxos(1), fake.endpoint],
      [2, paxos(2), ""],
      [3, paxos(3), ""],
    ],
  );
  assert.match(judge(rows).summary, /1 of 3 servers answer/);
  assert.equal(
    rows[2]?.error,
    `not heard from yet, so its client address is not known; it may be one of ${second}, ${third}, which do not answer either`,
  );
  const fewer = await gatherStatus(client, [fake.endpoint, second]);
  assert.equal(fewer.length, 3);
  assert.match(
    fewer[1]?.error ?? "",
    new RegExp(`; it may be ${second}, whose server is unknown: no connection to ${second} \\(connection refused\\)`),
  );
});

test("whose endpoint it is: a caller that knows spares the guess", async () => {
  const fake = await startFakeServer({ status: () => answer(1, { members: UNHEARD }) });
  const client = new AdminClient({ endpoints: [fake.endpoint] });
  cleanups.push(() => {
    client.close();
    fake.kill();
  });
  const third = `127.0.0.1:${await freePort()}`;
  const rows = await gatherStatus(client, [fake.endpoint, third], new Map([[third, paxos(3)]]));
  assert.deepEqual(
    rows.map((found) => [found.replicaId, found.paxosAddress, found.endpoint]),
    [
      [1, paxos(1), fake.endpoint],
      [2, paxos(2), ""],
      [3, paxos(3), third],
    ],
  );
  assert.equal(rows[1]?.error, "not heard from yet, so its client address is not known");
  assert.match(rows[2]?.error ?? "", /connection refused/);
});

test("an endpoint that is nobody's is a row where every member is known", async () => {
  const fake = await startFakeServer({ status: () => answer(1, { members: [], voters: [] }) });
  const client = new AdminClient({ endpoints: [fake.endpoint] });
  cleanups.push(() => {
    client.close();
    fake.kill();
  });
  const stray = `127.0.0.1:${await freePort()}`;
  assert.deepEqual(
    (await gatherStatus(client, [fake.endpoint, stray])).map((found) => found.endpoint),
    [fake.endpoint, stray],
  );
});

test("a server given under an address that others do not announce is one row", async () => {
  const fake = await startFakeServer({
    status: () => answer(1, { members: [{ replicaId: 1n, paxosAddress: paxos(1), clientAddress: "10.9.9.9:8000" }], voters: [] }),
  });
  const client = new AdminClient({ endpoints: [fake.endpoint] });
  cleanups.push(() => {
    client.close();
    fake.kill();
  });
  assert.equal((await gatherStatus(client, [fake.endpoint])).length, 1);
});

test("why a server does not answer is told as it says that", async () => {
  const fake = await startFakeServer({
    status: () => {
      throw new FakeFailure(status.DEADLINE_EXCEEDED, "synod status took too long");
    },
  });
  const client = new AdminClient({ endpoints: [fake.endpoint] });
  cleanups.push(() => {
    client.close();
    fake.kill();
  });
  const [found] = await gatherStatus(client, [fake.endpoint]);
  assert.equal(
    found?.error,
    await client.status({ endpoint: fake.endpoint }).then(
      () => "",
      (error: Error) => error.message,
    ),
  );
});

test("a caller whom every server turned away is told so, and one that got an answer sees the refusal as a row", async () => {
  const refusing = await startFakeServer({
    status: () => {
      throw new FakeFailure(status.UNAUTHENTICATED, "You showed no certificate.");
    },
  });
  const open = await startFakeServer({ status: () => answer(1, { members: [], voters: [] }) });
  const client = new AdminClient({ endpoints: [refusing.endpoint] });
  cleanups.push(() => {
    client.close();
    refusing.kill();
    open.kill();
  });
  const gone = `127.0.0.1:${await freePort()}`;
  await assert.rejects(gatherStatus(client, [gone, refusing.endpoint]), /You showed no certificate/);
  const rows = await gatherStatus(client, [refusing.endpoint, open.endpoint]);
  assert.deepEqual(rows.map(({ error }) => error?.includes("You showed no certificate") ?? false).sort(), [false, true]);
});
