/** A command ends although V8's compiler, on another thread, is waiting for memory. On Node 24 `process.exit` alone would hang. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import { SYNOD_SCRIPT } from "../../support/processes.ts";

/** Just before the exit, gives the compiler work and takes the heap far past its limit. The array is never touched. */
const PRELOAD = `
  const functions = Array.from({ length: 400 }, (_, i) => new Function("a", "let s = " + i + ";" + "s += a.x * a.y;".repeat(150)));
  const { exit } = process;
  process.exit = (status) => {
    for (let i = 0; i < 10; i++) for (const one of functions) one({ x: 1, y: 2 });
    globalThis.kept = Buffer.allocUnsafeSlow(900 << 20);
    exit(status);
  };`;

test("a command exits while code is being compiled and a collection is due", () => {
  const words = ["--import", `data:text/javascript,${encodeURIComponent(PRELOAD)}`, SYNOD_SCRIPT, "--version"];
  for (let run = 0; run < 5; run++) {
    const { status, stderr } = spawnSync(process.execPath, words, { timeout: 30_000, killSignal: "SIGKILL", encoding: "utf8" });
    assert.equal(status, 0, stderr);
  }
});
