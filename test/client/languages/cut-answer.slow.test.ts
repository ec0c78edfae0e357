// Only in a full run.
/** The gRPC libraries of Go, Python and Java report UNAVAILABLE, which clients repeat, when a server stops inside a message. */
import { equal, match } from "node:assert/strict";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { test } from "node:test";
import { GRPC_STATUS } from "../../../src/grpc/terms/status.ts";
import { ending, spawnProgram } from "../../support/processes.ts";
import { withServers } from "../../support/stores.ts";
import { built, GO, JAVA, PYTHON } from "./toolchains.ts";

/** Far more megabytes than any of the libraries reads ahead. */
const KEYS = 100;
const VALUE = btoa("v".repeat(1_000_000));

const READERS = [
  ["Go", GO, (build: string, address: string) => [join(build, "cut.test"), `-endpoint=${address}`]],
  [
    "Python",
    PYTHON,
    (build: string, address: string) => [join(build, "bin", "python"), "-IB", join(PYTHON.sources, "cut_answer.py"), address],
  ],
  ["Java", JAVA, (build: string, address: string) => ["java", "-cp", join(build, "*"), join(JAVA.sources, "CutAnswer.java"), address]],
] as const;

for (const [language, toolchain, commandOf] of READERS) {
  test(`${language} gets UNAVAILABLE when its server stops during RangeStream`, { skip: toolchain.lack() }, async () => {
    const build = await built(toolchain);
    await withServers("Synod", {}, async (servers) => {
      for (let i = 0; i < KEYS; i++) {
        await servers.ask(0, "kv/put", { key: btoa(`k${i}`), value: VALUE });
      }
      const [command = "", ...args] = commandOf(build, servers.endpoint(0));
      const program = spawnProgram(command, args, {});
      let output = "";
      program.stderr.on("data", (text) => (output += text));
      for await (const line of createInterface(program.stdout)) {
        output += `${line}\n`;
        if (line === "paused") {
          await servers.stop(0);
          program.stdin.end();
        }
      }
      equal((await ending(program)).status, 0, output);
      match(output, new RegExp(`^code ${GRPC_STATUS.UNAVAILABLE}$`, "m"));
    });
  });
}
