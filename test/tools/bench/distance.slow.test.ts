// Only in a full run.
/** `npm run bench -- distance` runs, and the servers' bytes really cross its links. A slow machine cannot break these bounds. */
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { whyNoNamespaces } from "../../support/cut-network.js";
import { ROOT, runProgram } from "../../support/processes.js";

const MAIN = join(ROOT, "dist", "bench", "slow-links", "main.js");
const LACKS_TUN = whyNoNamespaces() ?? (!existsSync("/dev/net/tun") && "there is no /dev/net/tun");

for (const isTcp of [false, true]) {
  test(`${isTcp ? "packets" : "streams"} are counted, and are no faster than their link`, { skip: isTcp && LACKS_TUN }, async () => {
    const flags = ["--only", "synod", "--rows", "full-10", "--seconds", "1", ...(isTcp ? ["--tcp"] : [])];
    const { status, stdout, stderr } = await runProgram(process.execPath, [MAIN, ...flags]);
    assert.equal(status, 0, stderr);
    const figure = (name: string): number => Number.parseFloat(stdout.split(`| ${name} | `)[1] ?? "");
    assert.ok(figure("MB/s") > 0 && figure("MB/s") <= 1.25, stdout);
    assert.ok(figure("bytes sent per byte acknowledged") >= 1, stdout);
  });
}
