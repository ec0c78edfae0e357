// Only in a full run.
/** Users are turned on, and passwords changed, under a running watch, lock and keep-alive of etcdctl 3.5. */
import { deepEqual, equal, match, notEqual } from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { dirname, join } from "node:path";
import { describe, type TestContext, test } from "node:test";
import { Auth, KV, Lease } from "../../../src/api/gen/etcd/rpc_pb.ts";
import { type ServerOptions, startServer } from "../../../src/main/embedded/index.ts";
import { etcdWithAllChecks } from "../../support/etcd.ts";
import { ending, ROOT, startProgram } from "../../support/processes.ts";
import { Hopeless, until } from "../../support/wait.ts";
import { addUser, bytes, tokenOf, under } from "./people.ts";
import { Visitor } from "./visitor.ts";

const ETCD = etcdWithAllChecks();
const ETCDCTL = join(dirname(ETCD?.program ?? ""), "etcdctl");
const SKIP =
  (ETCD === undefined || spawnSync(ETCDCTL, ["version"]).status !== 0) && "needs etcdctl 3.5.30 or newer, beside the etcd in SYNOD_ETCD";
const PATIENT = ["--dial-timeout=60s", "--command-timeout=60s", "--keepalive-timeout=60s"];
const JWT: ServerOptions = { jwtMethod: "ES256", jwtKey: join(ROOT, "src/grpc/testdata/server-key.pem") };

function etcdctl(t: TestContext, endpoint: string, words: string) {
  const child = startProgram(ETCDCTL, [`--endpoints=${endpoint}`, ...PATIENT, ...words.split(" ")]);
  const shown = { stdout: "", stderr: "" };
  for (const name of ["stdout", "stderr"] as const) {
    child[name].on("data", (text) => {
      shown[name] += text;
    });
  }
  t.after(() => child.kill("SIGKILL"));
  const count = (text: string): number => shown.stdout.split(text).length - 1;
  const prints = (text: string, times = 1): Promise<true> =>
    until(`${text} from ${words}`, () => {
      if (child.exitCode !== null) {
        throw new Hopeless(`etcdctl ${words} ended with ${child.exitCode}: ${shown.stderr}`);
      }
      return count(text) >= times || null;
    });
  return { child, shown, count, prints };
}

describe("programs that have their password go on, and others end", { concurrency: true }, () => {
  test("with simple tokens", { skip: SKIP }, (t) => changeUnderPrograms(t, {}));
  test("with JWTs", { skip: SKIP }, (t) => changeUnderPrograms(t, JWT));
});

async function changeUnderPrograms(t: TestContext, options: ServerOptions): Promise<void> {
  const server = await startServer({ inMemory: true, bcryptCost: 4, ...options });
  const nobody = new Visitor(server.endpoint);
  let root = nobody;
  t.after(() => {
    nobody.close();
    root.close();
    return server.stop();
  });
  await addUser(root, "root");
  await addUser(root, "ada", { "app/": "READWRITE" });
  const put = async (key: string, value = "", lease = 0n) =>
    (await root.call(KV.method.put, { key: bytes(key), value: bytes(value), lease })).header?.revision ?? 0n;
  const queue = async () => (await root.call(KV.method.range, under("app/lock/"))).kvs.map(({ createRevision }) => createRevision);
  const asAda = (words: string) => etcdctl(t, server.endpoint, `--user=ada:ada ${words}`);

  const from = (await put("app/start")) + 1n;
  const watch = asAda(`watch app/key --rev=${from}`);
  const quiet = asAda(`watch app/quiet --rev=${from}`);
  const withoutPassword = etcdctl(t, server.endpoint, `watch app/key --rev=${from}`);
  const holder = asAda("lock --ttl=60 app/lock");
  await holder.prints("app/lock/");
  const waiter = asAda("lock --ttl=60 app/lock");
  const queued = await until("the second lock to wait", () => queue().then((all) => (all.length === 2 ? all : null)));
  const { ID } = await root.call(Lease.method.leaseGrant, { TTL: 12n });
  await put("app/leased", "", ID);
  const keepAlive = asAda(`lease keep-alive ${ID.toString(16)}`);
  await Promise.all([put("app/key", "first"), put("app/quiet", "first")]);
  await Promise.all([watch.prints("first"), quiet.prints("first"), withoutPassword.prints("first"), keepAlive.prints("keepalived")]);
  await put("app/other");
  await root.call(KV.method.compact, { revision: await put("app/other") });

  const goOn = async (value: string): Promise<void> => {
    await put("app/key", value);
    // The first may have been answered before the change.
    await Promise.all([watch.prints(value), keepAlive.prints("keepalived", keepAlive.count("keepalived") + 2)]);
    deepEqual([await queue(), waiter.shown.stdout], [queued, ""], "the holder keeps the lock, and the waiter its place");
  };
  await nobody.call(Auth.method.authEnable, {});
  root = new Visitor(server.endpoint, { token: await tokenOf(nobody, "root") });
  await goOn("enabled");
  notEqual((await ending(withoutPassword.child)).status, 0);
  match(withoutPassword.shown.stderr, /user name is empty/);
  await put("app/quiet", "after the compaction");
  await quiet.prints("after the compaction");

  await root.call(Auth.method.userChangePassword, { name: "ada", password: "ada" });
  await goOn("set again");
  holder.child.kill("SIGINT");
  equal((await ending(holder.child)).status, 0, holder.shown.stderr);
  await waiter.prints("app/lock/");

  await root.call(Auth.method.userChangePassword, { name: "ada", password: "another" });
  await put("app/key", "not for the old password");
  notEqual((await ending(watch.child)).status, 0);
  deepEqual(watch.shown.stdout.match(/(?<=^app\/key\n).*/gm), ["first", "enabled", "set again"]);
  await until("the lease to end", async () => (await root.call(KV.method.range, under("app/leased"))).count === 0n || null);
}
