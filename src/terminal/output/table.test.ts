/** Columns line up on a terminal, whatever the script. */
import { equal } from "node:assert/strict";
import { test } from "node:test";
import { renderTextTable } from "./table.ts";

test("wide characters take two columns, combining ones none", async () => {
  const rows = ["東京", "💩", "e\u0301"].map((key) => [key, "v"]);
  equal(await renderTextTable(["KEY", "VALUE"], rows), "KEY   VALUE\n東京  v\n💩    v\ne\u0301     v\n");
});
