/** Logging in and TLS, on Synod and on a real etcd. */
import { deepEqual, equal, rejects } from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { connect } from "../../../../src/client/index.ts";
import { root } from "../../../release/house/texts.ts";
import { Relay } from "../../../support/relay.ts";
import { type Servers, testOnBoth } from "../../../support/stores.ts";
import { PATIENCE_MS, pause } from "../../../support/wait.ts";
import { patient } from "../faults/cast.ts";
import { atOnce, take } from "./cases.ts";

const pemPath = (name: string): string => join(root, "src/grpc/testdata", `${name}.pem`);
const [cert, key] = [pemPath("server"), pemPath("server-key")];
const ca = readFileSync(pemPath("ca"), "utf8");
const SHORT_TOKENS = ["--auth-token", `jwt,priv-key=${key},sign-method=HS256,ttl=3s`, "--bcrypt-cost", "4"];
const WITH_TLS = { ca, settings: { cert, key }, etcdFlags: ["--cert-file", cert, "--key-file", key, ...SHORT_TOKENS] };

/** Adds root, and the user app who may use the keys under `app/`. */
async function addUsers(servers: Servers): Promise<void> {
  for (const name of ["root", "app"]) {
    await servers.ask(0, "auth/user/add", { name, password: "pass:word" });
    await servers.ask(0, "auth/role/add", { name });
    await servers.ask(0, "auth/user/grant", { user: name, role: name });
  }
  await servers.ask(0, "auth/role/grant", { name: "app", perm: { permType: "READWRITE", key: btoa("app/"), range_end: btoa("app0") } });
  await servers.ask(0, "auth/enable");
}

testOnBoth("TLS, and a login that the store does not need", WITH_TLS, async (servers) => {
  await using db = patient(servers.endpoints, { tls: { ca }, login: { user: "app", password: "unused" } });
  await db.put("k", "v");
  equal(await db.get("k"), "v");
  await rejects(patient(`https://${servers.endpoint(0)}`).get("k"), { code: "connection", message: /not trusted/ });
});

testOnBoth("users", { ...WITH_TLS, byEtcdFlags: true }, async (servers, t) => {
  let logins = 0;
  const password = async (): Promise<string> => {
    logins++;
    return "pass:word";
  };
  await using client = patient(servers.endpoints, { tls: { ca }, login: { user: "app", password }, silenceMs: 600_000 });
  const db = client.namespace("app/");
  await using live = await db.live();
  await db.put("k", "1");
  await live.catchUp();
  await addUsers(servers);

  await t.test("all requests that are refused share one new login", async () => {
    await atOnce(20, () => db.put("k", "2"));
    equal(logins, 2);
  });

  await t.test("a new watch works after the token of its stream has expired, and the old one goes on", async () => {
    for (const waitMs of [0, 4000]) {
      await pause(waitMs);
      const [[change]] = await Promise.all([take(db.watch("k"), 1), db.lock("l", () => db.put("k", `${waitMs}`))]);
      await live.catchUp();
      deepEqual([change?.value, live.get("k")], [`${waitMs}`, `${waitMs}`]);
    }
  });

  await t.test("writes succeed while other users and roles change", async () => {
    await servers.logIn("root", "pass:word");
    let isOver = false;
    const writers = atOnce(8, async (index) => {
      while (!isOver) {
        await db.put(`beside/${index}`, "");
      }
    });
    const changes = (async () => {
      for (let role = 0; role < 200; role++) {
        await servers.ask(0, "auth/role/add", { name: `other-${role}` });
        await servers.logIn("root", "pass:word");
      }
    })();
    await Promise.all([writers, changes.finally(() => (isOver = true))]);
    await db.deleteRange({ prefix: "beside/" });
  });

  await t.test("writes during a change of the password all succeed, each once", async () => {
    await servers.logIn("root", "pass:word");
    let isChanged = false;
    const counts = atOnce(20, async (index) => {
      for (let count = 1; ; count++) {
        const isLast = isChanged;
        await db.put(`busy/${index}`, "");
        if (isLast) {
          return count;
        }
      }
    });
    const change = servers.ask(0, "auth/user/changepw", { name: "app", password: "pass:word" }).finally(() => {
      isChanged = true;
    });
    const [written] = await Promise.all([counts, change]);
    deepEqual(await atOnce(20, async (index) => (await db.entry(`busy/${index}`))?.version), written);
  });

  await t.test("a user who is deleted and added again writes on, each write once", async () => {
    await using own = patient(servers.endpoints, { tls: { ca }, login: { user: "app", password } });
    await own.put("app/before", ""); // the session of `db` is from before there were users
    await servers.ask(0, "auth/user/delete", { name: "app" });
    await servers.ask(0, "auth/user/add", { name: "app", password: "pass:word" });
    await servers.ask(0, "auth/user/grant", { user: "app", role: "app" });
    await atOnce(20, (index) => own.put(`app/returned/${index}`, ""));
    deepEqual(await atOnce(20, async (index) => (await db.entry(`returned/${index}`))?.version), Array(20).fill(1));
  });

  await t.test("after a login that has failed over, a write leaves the server that refused its token", async () => {
    const relay = await Relay.to(servers.endpoint(0));
    let isLeaving = false;
    let attempts = 0;
    const password = (): string => {
      if (isLeaving) {
        relay.close();
      }
      return "pass:word";
    };
    await using moving = patient([relay.endpoint, servers.endpoint(0)], {
      tls: { ca },
      login: { user: "app", password },
      observe: (event) => {
        attempts = event.kind === "request" ? event.attempts : attempts;
      },
    });
    await moving.put("app/moving", "1");
    await servers.logIn("root", "pass:word");
    await servers.ask(0, "auth/user/changepw", { name: "app", password: "pass:word" });
    isLeaving = true;
    await moving.put("app/moving", "2");
    equal(attempts, 2);
  });

  await t.test("refusals have their codes", async () => {
    await rejects(client.put("other", ""), { code: "permission-denied", outcome: "not-applied" });
    await rejects(client.create("other", ""), /permission denied: user "app" needs each of the rights to write "other", read "other"$/);
    await rejects(
      patient(servers.endpoints, { tls: { ca } }).get("app/k"),
      /user name is empty; authentication is enabled: pass the option `login`$/,
    );
    await rejects(take(client.watch({ from: "app/", to: "b" }), 1), { code: "permission-denied" });
    for (const login of [undefined, { user: "app", password: "wrong" }]) {
      await rejects(patient(servers.endpoints, { tls: { ca }, login }).get("app/k"), { code: "unauthenticated" });
    }
  });

  await t.test("etcdctl's variables count only without endpoints", async () => {
    Object.assign(process.env, { ETCDCTL_ENDPOINTS: servers.endpoint(0), ETCDCTL_CACERT: pemPath("ca"), ETCDCTL_USER: "app:pass:word" });
    equal(await connect(undefined, { timeoutMs: PATIENCE_MS, dialTimeoutMs: PATIENCE_MS }).count({ prefix: "app/k" }), 1);
    await rejects(patient(servers.endpoints, { tls: { ca } }).get("app/k"), { code: "unauthenticated" });
  });
});
