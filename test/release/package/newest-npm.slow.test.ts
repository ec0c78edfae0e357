// Only in a full run.
/** The manual's ways to install, with the npm in the folder SYNOD_OTHER_NPM. */
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { join, resolve } from "node:path";
import { test } from "node:test";
import { SKIP, tryEveryWay } from "./ways.ts";

const { SYNOD_OTHER_NPM = "" } = process.env;
const LACKS_NPM =
  SYNOD_OTHER_NPM === "" && "SYNOD_OTHER_NPM names no npm (DIR/node_modules/.bin after npm install --prefix DIR npm@latest)";

test("the manual's installs work with the newest npm", { skip: SKIP || LACKS_NPM }, (t) => {
  assert.ok(existsSync(join(SYNOD_OTHER_NPM, "npm")), "SYNOD_OTHER_NPM holds no npm");
  return tryEveryWay(t, resolve(SYNOD_OTHER_NPM));
});
