/** An embedded server leaves its process alone. Runs guest.ts under Node's permission model, which forbids it to write any file. */

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { runProgram } from "../../support/processes.ts";

test("servers in memory write no file, print nothing, ignore the environment, and leave nothing behind", async () => {
  const known = process.allowedNodeEnvironmentFlags; // they differ between versions of Node
  const permission = known.has("--permission") ? "--permission" : "--experimental-permission";
  const flags = [permission, "--allow-fs-read=*", ...(known.has("--allow-net") ? ["--allow-net"] : []), "--no-warnings", "--expose-gc"];
  const program = join(import.meta.dirname, "guest.ts");
  const result = await runProgram(process.execPath, [...flags, program], { env: { SYNOD_PING_MS: "wrong", SYNOD_SECRET: "wrong" } });
  assert.deepEqual(result, { status: 0, signal: null, stdout: "", stderr: "" });
});
