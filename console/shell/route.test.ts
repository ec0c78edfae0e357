/** The address's fragment names the view and its place, whatever a key is called. */
import { deepEqual } from "node:assert/strict";
import { test } from "node:test";
import { fragmentOf, parseRoute } from "./route.ts";

test("a view and its argument come back from the address as they went in", () => {
  for (const argument of ["", "a", "app/limits", "a=b#c", "%", "<b>", "ключ 🔑"]) {
    deepEqual(parseRoute(fragmentOf("keys", argument)), { view: "keys", argument });
  }
  deepEqual(parseRoute(""), { view: "", argument: "" });
  deepEqual(parseRoute("#keys=100%"), { view: "keys", argument: "100%" });
});
