/** Fetches and builds the pinned clients, so that no test waits for that. */
import { basename } from "node:path";
import { built, GO, JAVA, PYTHON } from "./toolchains.ts";

await Promise.all(
  [GO, PYTHON, JAVA].map(async (toolchain) =>
    console.log(`${basename(toolchain.sources)}: ${toolchain.lack() || (await built(toolchain))}`),
  ),
);
