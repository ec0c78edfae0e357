import { equal } from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";

test("a note and a result each remove the line of progress first", () => {
  const program = `
    import { note, print } from "./print.ts";
    import { showProgress } from "./status-line.ts";
    process.stderr.isTTY = true;
    showProgress("1 %");
    note("a");
    note("b");
    showProgress("2 %");
    await print(["c"]);`;
  const { stderr } = spawnSync(process.execPath, ["--input-type=module", "-e", program], { cwd: import.meta.dirname, encoding: "utf8" });
  equal(stderr.replaceAll("\x1b[K", "<clear>"), "1 %<clear>\r\r<clear>a\nb\n2 %<clear>\r\r<clear>");
});
