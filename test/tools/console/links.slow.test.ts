// Only in a full run.
/** The links that commands print, after the first server of `synod up` was removed. */
import { equal, notEqual } from "node:assert/strict";
import { test } from "node:test";
import { synod } from "../../support/processes.ts";
import { Up } from "../../support/up.ts";
import { until } from "../../support/wait.ts";
import { LACKS_BROWSER, withPages } from "./browser.ts";

const LINK = /http:\S+#token=\S+/;

test("links lead to a server that runs", { skip: LACKS_BROWSER }, async (t) => {
  let up = await Up.start(3);
  t.after(() => up.stop());
  const [first = ""] = up.endpoints;
  using admin = up.admin();
  const { replicaId } = await admin.status({ endpoint: first });
  equal((await synod(["member", "remove", String(replicaId)], { cwd: up.folder })).status, 0);
  await until("the removed server to end", () => (up.pids.has(1) ? null : true));
  up = await up.restart();
  const printed = [up.output, (await synod(["console"], { cwd: up.folder })).stdout];
  await withPages(async (visit) => {
    for (const link of printed.map((text) => LINK.exec(text)?.[0] ?? text)) {
      notEqual(new URL(link).host, first);
      await (await visit(link)).getByText("2 of 2 servers answer.").waitFor();
    }
  });
});
