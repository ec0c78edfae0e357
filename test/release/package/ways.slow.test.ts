// Only in a full run.
/** The manual's ways to install, with the npm on the PATH. */
import { test } from "node:test";
import { SKIP, tryEveryWay } from "./ways.ts";

test("the manual's installs work", { skip: SKIP }, (t) => tryEveryWay(t));
