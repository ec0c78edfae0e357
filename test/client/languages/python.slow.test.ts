// Only in a full run.
/** The current Patroni, and OpenStack's tooz and etcd3gw, which all use the JSON gateway. The steps are in python/. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { runProgram } from "../../support/processes.ts";
import { CHEAP_LOGINS, type Servers } from "../../support/stores.ts";
import { useDefaultTimeouts } from "../../support/timeouts.ts";
import { testWithControl } from "./control.ts";
import { PYTHON } from "./toolchains.ts";

useDefaultTimeouts();

async function run(servers: Servers, build: string, client: string, ...login: string[]): Promise<void> {
  const args = ["-I", "-B", join(PYTHON.sources, `with_${client}.py`), servers.endpoints.join(), ...login];
  const { status, stdout, stderr } = await runProgram(join(build, "bin", "python"), args);
  assert.equal(status, 0, stdout + stderr);
}

testWithControl("Python's clients", { toolchain: PYTHON, ...CHEAP_LOGINS }, async (servers, build, t) => {
  for (const client of ["etcd3gw", "tooz", "patroni"]) {
    await t.test(`${client}, on ${servers.kind}`, () => run(servers, build, client));
  }
  await t.test(`patroni with a password and the right to its own keys only, on ${servers.kind}`, async () => {
    await servers.enableUsers();
    await servers.addUser("patroni", "pass:word", "/service/demo/");
    await run(servers, build, "patroni", "patroni", "pass:word");
  });
});
