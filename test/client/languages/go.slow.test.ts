// Only in a full run.
/** etcd's own Go client, with its package `concurrency`. The steps are in go/client/. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { ending, spawnProgram } from "../../support/processes.ts";
import { useDefaultTimeouts } from "../../support/timeouts.ts";
import { QUICK_PROGRESS, testWithControl } from "./control.ts";
import { GO } from "./toolchains.ts";

useDefaultTimeouts();

testWithControl("Go's client", { toolchain: GO, ...QUICK_PROGRESS }, async (servers, build) => {
  const program = spawnProgram(join(build, "client.test"), ["-test.v", "-test.timeout=5m", `-endpoints=${servers.endpoints.join()}`], {});
  let output = "";
  program.stderr.on("data", (text) => {
    output += text;
  });
  for await (const line of createInterface(program.stdout)) {
    output += `${line}\n`;
    if (line === "kill the leader") {
      await servers.kill(await servers.leader());
      program.stdin.end();
    }
  }
  assert.equal((await ending(program)).status, 0, output);
  assert.match(output, /^--- PASS: TestKilledLeader/m);
});
