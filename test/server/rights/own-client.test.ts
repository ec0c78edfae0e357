/** Users are turned on, and a password is set again, under a watch, a held lock and a waiting lock of the npm client. */
import { deepEqual, equal, rejects } from "node:assert/strict";
import { test } from "node:test";
import { Auth, KV } from "../../../src/api/gen/etcd/rpc_pb.ts";
import { connect } from "../../../src/client/index.ts";
import { startServer } from "../../../src/main/embedded/index.ts";
import { until } from "../../support/wait.ts";
import { addUser, bytes, tokenOf, under } from "./people.ts";
import { Visitor } from "./visitor.ts";

test("a client that has its password goes on, until the password is another", async (t) => {
  await using server = await startServer({ inMemory: true, bcryptCost: 4 });
  const nobody = new Visitor(server.endpoint);
  let root = nobody;
  t.after(() => [nobody, root].forEach((visitor) => void visitor.close()));
  await addUser(root, "root");
  await addUser(root, "ada", { "app/": "READWRITE" });
  await using db = connect(server.endpoint, { login: { user: "ada", password: "ada" } });
  const changes = db.watch("app/key", { after: await db.revision() })[Symbol.asyncIterator]();
  const pass = async (value: string): Promise<void> => {
    await root.call(KV.method.put, { key: bytes("app/key"), value: bytes(value) });
    equal((await changes.next()).value?.value, value);
  };
  await pass("off");
  const held = await db.lock("app/lock");
  const waiting = db.lock("app/lock", async () => "acquired");
  await until("the second lock to wait", async () => (await root.call(KV.method.range, under("app/lock/"))).count === 2n || null);

  await nobody.call(Auth.method.authEnable, {});
  root = new Visitor(server.endpoint, { token: await tokenOf(nobody, "root") });
  await pass("on");
  deepEqual(await db.keys({ prefix: "app/" }, { after: "b" }).toArray(), [], "an empty range needs no further right");
  await root.call(Auth.method.userChangePassword, { name: "ada", password: "ada" });
  await pass("set again");
  deepEqual([held.signal.aborted, (await root.call(KV.method.range, under("app/lock/"))).count], [false, 2n]);
  await held.release();
  equal(await waiting, "acquired");

  await root.call(Auth.method.userChangePassword, { name: "ada", password: "another" });
  await rejects(pass("not for the old password"), { code: "unauthenticated" });
});
