// Only in a full run.
/** jetcd, and Java's own HttpClient at the JSON gateway. The steps are in java/. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { runProgram } from "../../support/processes.ts";
import { testWithControl } from "./control.ts";
import { JAVA } from "./toolchains.ts";

/** Java compiles the program first. */
const RUN_MS_MAX = 180_000;
/** These programs end before the optimising compiler pays off. */
const JAVA_FLAGS = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Dfile.encoding=UTF-8"];

testWithControl("Java's clients", { toolchain: JAVA }, async (servers, build, t) => {
  const linesOf = async (program: string): Promise<readonly string[]> => {
    const args = [...JAVA_FLAGS, "-cp", join(build, "*"), join(JAVA.sources, `${program}.java`), servers.endpoints.join()];
    const { status, stdout, stderr } = await runProgram("java", args, { withinMs: RUN_MS_MAX });
    assert.equal(status, 0, stdout + stderr);
    return stdout.trimEnd().split("\n");
  };
  await t.test(`jetcd, on ${servers.kind}`, async () => {
    assert.deepEqual(await linesOf("Jetcd"), ["keys", "transactions", "watches", "leases", "locks", "elections"]);
  });
  await t.test(`HttpClient with its defaults, on ${servers.kind}`, async () => {
    const answers = (await linesOf("Gateway")).map((line) => JSON.parse(line));
    assert.deepEqual(
      answers.map(([status, { kvs }]) => [status, kvs?.[0].version]),
      ["1", "2", "3"].flatMap((version) => [
        [200, undefined],
        [200, version],
      ]),
    );
  });
});
