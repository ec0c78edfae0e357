/** The page's calls against servers that a test plays: who is asked, and what happens when one does not answer. */
import { deepEqual, equal, rejects } from "node:assert/strict";
import { createServer, type IncomingMessage } from "node:http";
import type { AddressInfo } from "node:net";
import { type TestContext, test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { create, toJson } from "@bufbuild/protobuf";
import { Admin, type StatusResponse, StatusResponseSchema } from "../../src/api/gen/admin_pb.ts";
import { answer, type Init, row, silent } from "../../src/api/operator/testing/answers.ts";
import { CallError, CODE } from "./call-error.ts";
import { inOrder } from "./choose.ts";
import { Identity } from "./identity.ts";
import { Members } from "./members.ts";
import { afterRunning, Patience } from "./patience.ts";
import { Probes } from "./probes.ts";
import type { Send } from "./relay.ts";
import { Statuses } from "./statuses.ts";

type Played = { readonly endpoint: string; readonly asked: IncomingMessage[]; readonly end: () => void };

type Answer = { readonly status: number; readonly body: unknown; readonly headers?: Record<string, string> };

/** A server that answers every call as `answered` says. */
async function play(t: TestContext, answered: () => Answer): Promise<Played> {
  const asked: IncomingMessage[] = [];
  const server = createServer((request, response) => {
    asked.push(request);
    const { status, body, headers } = answered();
    response.writeHead(status, headers).end(JSON.stringify(body));
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const end = (): void => {
    server.close();
    server.closeAllConnections();
  };
  t.after(end);
  return { endpoint: `127.0.0.1:${(server.address() as AddressInfo).port}`, asked, end };
}

function statusOf(id: number, changes: Init): Answer {
  return { status: 200, body: toJson(StatusResponseSchema, create(StatusResponseSchema, answer(id, changes))) };
}

test("when the server behind the page dies, a read goes on at another one; a write is never made twice", async (t) => {
  const members: Array<{ replicaId: bigint; paxosAddress: string; clientAddress: string; kind: string; live: boolean }> = [];
  const one = await play(t, () => statusOf(1, { members }));
  const two = await play(t, () => statusOf(2, { members }));
  [one, two].forEach(({ endpoint }, index) => {
    members.push({
      replicaId: BigInt(index + 1),
      paxosAddress: `10.0.0.${index + 1}:9000`,
      clientAddress: endpoint,
      kind: "voter",
      live: true,
    });
  });
  const page = new Members({ home: one.endpoint, scheme: "http:", token: "t0" });
  equal((await page.gather()).via, one.endpoint);
  equal(one.asked[0]?.url, "/synod/Admin/Status");
  equal(one.asked[0]?.headers.authorization, "Bearer t0");

  while (one.asked.length < 2 || two.asked.length < 2) {
    await setImmediate(); // the probes follow the statuses
  }
  one.end();
  equal((await page.read(Admin.method.status, {})).replicaId, 2n);
  const before = two.asked.length;
  const ofEarlierUser = page.read(Admin.method.status, {});
  page.identity = new Identity("t1");
  await rejects(ofEarlierUser, "a call is not repeated as the next user");
  await rejects(
    page.write(Admin.method.handover, {}),
    (error) => error instanceof CallError && !error.isAnswered && error.code === CODE.unavailable,
  );
  equal(two.asked.length, before);
  equal((await page.gather()).via, two.endpoint);
});

test("a refusal is told in the server's words, and no other server is asked", async (t) => {
  const server = await play(t, () => ({ status: 401, body: { message: "This call needs the secret.", code: CODE.unauthenticated } }));
  const page = new Members({ home: server.endpoint, scheme: "http:", token: "" });
  await rejects(
    page.read(Admin.method.status, {}),
    (error) => error instanceof CallError && error.isAnswered && error.message === "This call needs the secret.",
  );
  equal(server.asked.length, 1);
});

test("the detail of a refusal takes the place of etcd's text", async (t) => {
  const body = { message: "etcdserver: mvcc: database space exceeded", code: 8 };
  const server = await play(t, () => ({ status: 429, body, headers: { "synod-detail": 'The prefix "a/" is full.' } }));
  const page = new Members({ home: server.endpoint, scheme: "http:", token: "" });
  await rejects(page.read(Admin.method.status, {}), { message: 'The prefix "a/" is full.' });
});

test("the page stays with its server while that can write, and else moves to one that can", () => {
  const blocked = { blocked: "2 of 5 voters answer", coordinator: "" };
  deepEqual(inOrder([row(1), row(2), silent(3)], "10.0.0.2:8000"), ["10.0.0.2:8000", "10.0.0.1:8000", "10.0.0.3:8000"]);
  deepEqual(inOrder([row(1), row(2, blocked), silent(3)], "10.0.0.2:8000"), ["10.0.0.1:8000", "10.0.0.2:8000", "10.0.0.3:8000"]);
  deepEqual(inOrder([row(1, blocked), row(2, blocked)], "10.0.0.2:8000")[0], "10.0.0.2:8000");
});

test("a probe holds up no status, and what it finds stays until the next one ends", async () => {
  const ends: Array<(stuck: string) => void> = [];
  const status = create(StatusResponseSchema, answer(1));
  const probes = new Probes(() => new Promise((resolve) => ends.push((stuck) => resolve({ ...status, stuck }))));
  const look = async (): Promise<readonly unknown[]> => {
    await setImmediate();
    return [probes.addTo(status, "a:1").stuck, ends.length];
  };
  deepEqual(
    [await look(), await look()],
    [
      [undefined, 1],
      [undefined, 1],
    ],
  );
  ends[0]?.("It is behind.");
  deepEqual(
    [await look(), await look()],
    [
      ["It is behind.", 2],
      ["It is behind.", 2],
    ],
  );
  ends[1]?.("");
  deepEqual(await look(), ["", 2]);
});

test("servers that stop answering keep their names, and a removed one leaves the page", async (t) => {
  const members: Array<{ replicaId: bigint; paxosAddress: string; clientAddress: string; kind: string; live: boolean }> = [];
  const servers = await Promise.all([1, 2, 3].map((id) => play(t, () => statusOf(id, { members, voters: members, breakable: true }))));
  for (const [index, { endpoint }] of servers.entries()) {
    members.push({
      replicaId: BigInt(index + 1),
      paxosAddress: `10.0.0.${index + 1}:9000`,
      clientAddress: endpoint,
      kind: "voter",
      live: true,
    });
  }
  const page = new Members({ home: servers[1]?.endpoint ?? "", scheme: "http:", token: "" });
  const ids = async () => (await page.gather()).rows.map(({ replicaId, status }) => (status === undefined ? -replicaId : replicaId));
  deepEqual(await ids(), [1, 2, 3]);
  members.pop();
  servers[2]?.end();
  deepEqual(await ids(), [1, 2]);
  servers[0]?.end();
  servers[1]?.end();
  deepEqual(await ids(), [-1, -2]);
  equal((await page.gather()).isBreakable, true);
});

test("a newcomer is not called slow because a removed server at its address was", async (t) => {
  const at = (id: number) => ({ replicaId: BigInt(id), paxosAddress: `10.0.0.${id}:9000`, kind: "voter", live: true });
  const members: Array<ReturnType<typeof at> & { clientAddress: string }> = [];
  const home = await play(t, () => statusOf(1, { role: "coordinator", members, voters: members }));
  const other = await play(t, () => statusOf(Number(members[1]?.replicaId), { members, voters: members }));
  members.push({ ...at(1), clientAddress: home.endpoint }, { ...at(2), clientAddress: other.endpoint });
  let frozen: PromiseWithResolvers<Response> | undefined;
  const send: Send = (url, init) => (url.includes(other.endpoint) && frozen?.promise) || fetch(url, init);
  const page = new Members({ home: home.endpoint, scheme: "http:", token: "", send });
  await page.gather();
  frozen = Promise.withResolvers();
  deepEqual((await page.gather()).slow, [other.endpoint]);

  members.pop();
  frozen.reject(new TypeError("the process was killed"));
  await page.gather();
  equal((await page.gather()).rows.length, 1);

  frozen = undefined;
  members.push({ ...at(3), clientAddress: other.endpoint });
  const { rows, slow } = await page.gather();
  deepEqual([rows.map(({ replicaId }) => replicaId), slow], [[1, 3], []]);
});

test("a late server keeps its status until its request fails, or the coordinator has lost it", async (t) => {
  t.mock.timers.enable({ apis: ["setInterval"] });
  const requests = new Map<string, (outcome: Promise<StatusResponse>) => void>();
  const statuses = new Statuses((endpoint) => new Promise((resolve) => requests.set(endpoint, resolve)));
  const status = (live: boolean) =>
    Promise.resolve(create(StatusResponseSchema, answer(1, { role: "coordinator", members: [{ clientAddress: "b", live }] })));
  const timeout = () => Promise.reject(new CallError("late", { code: CODE.unavailable, isAnswered: false, isLate: true }));
  /** One round, in which the request ends with `outcome`, or goes on. */
  const round = (endpoint: string, outcome?: Promise<StatusResponse>): Promise<string> => {
    const asked = statuses.of(endpoint);
    if (outcome === undefined) {
      t.mock.timers.tick(1000);
    } else {
      requests.get(endpoint)?.(outcome);
    }
    return asked.then(
      () => (statuses.isSlow(endpoint) ? "slow" : "up"),
      () => "down",
    );
  };
  deepEqual([await round("a", status(true)), await round("b", status(true))], ["up", "up"]);
  deepEqual([await round("a"), await round("b"), await round("a"), await round("b")], ["slow", "slow", "slow", "slow"]);
  statuses.heard("a");
  deepEqual([await round("a", timeout()), await round("b", timeout())], ["slow", "down"]);
  deepEqual([await round("b", status(true)), await round("b", status(true))], ["slow", "up"]);
  deepEqual([await round("a", status(false)), await round("b")], ["slow", "down"]);
});

test("waits grow with missed and slow answers, and shrink with fast ones", () => {
  const patience = new Patience();
  patience.missed(1000);
  patience.missed(2000);
  equal(patience.extraMs, 3000);
  patience.answered(3500);
  equal(patience.extraMs, 14_000);
  for (let round = 0; round < 100; round++) {
    patience.answered(5);
  }
  equal(patience.extraMs, 20);
});

test("a stall of the page does not count as waiting", async () => {
  const order: string[] = [];
  const over = new Promise<void>((resolve) => afterRunning(300, resolve)).then(() => order.push("timeout"));
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 400);
  setTimeout(() => order.push("answer"));
  await over;
  deepEqual(order, ["answer", "timeout"]);
});
