// Only in a full run.
/**
 * What only Debian's older Python clients do: python-etcd3, tooz by gRPC, and the login of Patroni 3.0. Their steps are in the scripts.
 * test/client/languages/ has the current releases.
 */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { ROOT, runProgram, spawnProgram } from "../../support/processes.ts";
import { Running } from "../../support/running.ts";
import { CHEAP_LOGINS, ROOT_PASSWORD, type Servers, testOnBoth, withServers } from "../../support/stores.ts";
import { pause, until } from "../../support/wait.ts";

/** Debian's own: another one first in the PATH would not have its packages. */
const PYTHON = "/usr/bin/python3";
const HAS_MODULE = "import importlib.util, sys; sys.exit(importlib.util.find_spec(sys.argv[1]) is None)";

function lacks(module: string): string | false {
  return spawnSync(PYTHON, ["-c", HAS_MODULE, module]).status === 0 ? false : `the module ${module} is not installed: see .ci/run`;
}

function runScript(t: TestContext, module: string, script: string, ...args: string[]): Promise<void> {
  return t.test(module, { skip: lacks(module) }, async () => {
    const { status, stdout, stderr } = await runProgram(PYTHON, ["-B", join(ROOT, "test/client", script), ...args]);
    assert.equal(status, 0, stdout + stderr);
  });
}

/** `login` is a user, a password, and what else the script takes. */
function run(t: TestContext, servers: Servers, program: string, ...login: string[]): Promise<void> {
  const [, port = ""] = servers.endpoint(0).split(":");
  return runScript(t, program, `etcd/python-${program}.py`, port, ...login);
}

test("Python", (t) =>
  withServers("Synod", {}, async (servers) => {
    await Promise.all([run(t, servers, "etcd3"), runScript(t, "tooz", "languages/python/with_tooz.py", servers.endpoint(0), "etcd3")]);
  }));

const pem = (name: string): string => join(ROOT, "src", "grpc", "testdata", `${name}.pem`);
/** Python's gRPC sends a token only by TLS. */
const WITH_TLS = {
  ca: readFileSync(pem("ca"), "utf8"),
  byEtcdFlags: true,
  etcdFlags: [...CHEAP_LOGINS.etcdFlags, "--cert-file", pem("server"), "--key-file", pem("server-key")],
};

testOnBoth("python-etcd3 with a password", WITH_TLS, async (servers, t) => {
  await servers.enableUsers();
  await run(t, servers, "etcd3", "root", ROOT_PASSWORD, pem("ca")); // it compacts, which needs root
});

/** Patroni 3.0 asks for the members before it logs in, unless it has `use_proxies`. It has the right to its own keys only. */
async function runPatroni(t: TestContext, servers: Servers, ...options: string[]): Promise<void> {
  await servers.enableUsers();
  await servers.addUser("patroni", "pass:word", "/service/demo/");
  await run(t, servers, "patroni", "patroni", "pass:word", ...options);
}

testOnBoth("Patroni 3.0 with a password and use_proxies", CHEAP_LOGINS, (servers, t) => runPatroni(t, servers, "use_proxies"));

test("Patroni 3.0 with a password alone, under open_member_list, which opens nothing else", (t) =>
  withServers("Synod", { settings: { ...CHEAP_LOGINS.settings, open_member_list: "true" } }, async (servers) => {
    await runPatroni(t, servers);
    servers.token = "";
    await servers.ask(0, "cluster/member/list", { linearizable: true });
    for (const path of ["maintenance/status", "cluster/member/remove"]) {
      await assert.rejects(servers.ask(0, path), /user name is empty/);
    }
  }));

test("open_status answers Status without a login, as RabbitMQ needs it, and opens nothing else", () =>
  withServers("Synod", { settings: { ...CHEAP_LOGINS.settings, open_status: "true" } }, async (servers) => {
    await servers.enableUsers();
    servers.token = "";
    await servers.ask(0, "maintenance/status");
    for (const path of ["cluster/member/list", "maintenance/alarm", "maintenance/hashkv"]) {
      await assert.rejects(servers.ask(0, path), /user name is empty/);
    }
  }));

test("the watches of etcd3 and etcd3gw outlast a lost quorum", { skip: lacks("etcd3") || lacks("etcd3gw") }, () =>
  withServers("Synod", { size: 3, byEtcdFlags: true }, async (servers) => {
    const [, port = ""] = servers.endpoint(0).split(":");
    using python = new Running(spawnProgram(PYTHON, ["-B", join(ROOT, "test/client/etcd/python-watches.py"), port], {}));
    await python.prints(/watching/);
    [1, 2].forEach(servers.pause, servers);
    await pause(8000);
    [1, 2].forEach(servers.resume, servers);
    await until("a put", () => servers.ask(0, "kv/put", { key: btoa("k"), value: btoa("after") }));
    await python.prints(/after after/);
  }),
);
