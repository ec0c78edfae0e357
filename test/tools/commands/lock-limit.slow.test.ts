/** `synodctl lock` gives up on a lock that is taken, on real servers of both stores. */
import { deepEqual, equal, match, ok } from "node:assert/strict";
import { connect } from "../../../src/client/index.ts";
import { runProgram, SYNODCTL } from "../../support/processes.ts";
import { testOnBoth } from "../../support/stores.ts";
import { until } from "../../support/wait.ts";

testOnBoth("lock with a limit", {}, async (servers, t) => {
  await using db = connect(servers.endpoints, { timeoutMs: 30_000 });
  const lock = (words: string, endpoint = servers.endpoint(0)) =>
    runProgram(SYNODCTL, ["lock", ...words.split(" "), "--endpoints", endpoint, "--", "echo", "ran"]);
  const outcome = async (words: string) => {
    const { status, stdout } = await lock(words);
    return [status, stdout];
  };
  const queue = async (name: string) => [...(await db.namespace(`${name}/`).getAll())];

  await t.test("a free lock is taken, however short the wait", async () => {
    deepEqual(await outcome("free --nonblock"), [0, "ran\n"]);
    deepEqual(await outcome("free --wait 1ms"), [0, "ran\n"]);
  });

  await t.test("if it is taken, the command does not run, and no waiter is left", async () => {
    await using _held = await db.lock("taken");
    match((await lock("taken --nonblock")).stderr, /^Error: the lock 'taken' is taken\ntry: /);
    deepEqual(await outcome("taken --nonblock"), [75, ""]);
    const startedAt = performance.now();
    deepEqual(await outcome("taken --wait 1s"), [75, ""]);
    ok(performance.now() - startedAt >= 1000);
    deepEqual(await outcome("taken --wait 0.5ms --conflict-exit-code 42"), [42, ""]);
    deepEqual(await lock("taken --nonblock --conflict-exit-code 0"), { status: 0, signal: null, stdout: "", stderr: "" });
    equal((await queue("taken")).length, 1);
  });

  await t.test("--wait gets a lock that is given back in time", async () => {
    const held = await db.lock("soon");
    const revision = await db.revision();
    const waiter = outcome("soon --wait 5w");
    // It joins the queue, leaves it, and joins it again to wait.
    await until("the waiter", async () => (await db.revision()) >= revision + 3 || null);
    await held.release();
    deepEqual(await waiter, [0, "ran\n"]);
  });

  await t.test("a store that does not answer is no conflict", async () => {
    const relay = await servers.relay();
    relay.lose("everything");
    for (const flag of ["--nonblock", "--wait 100ms"]) {
      const { status, stdout } = await lock(`free ${flag} --conflict-exit-code 0 --command-timeout 500ms`, relay.endpoint);
      deepEqual([status, stdout], [2, ""]);
    }
  });

  await t.test("flags that make no sense are refused", async () => {
    for (const flags of ["--nonblock --wait 1s", "--wait 5", "--conflict-exit-code 0", "--nonblock --conflict-exit-code 256"]) {
      deepEqual(await outcome(`free ${flags}`), [128, ""], flags);
    }
  });
});
