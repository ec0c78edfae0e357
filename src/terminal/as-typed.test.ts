/** Tests what a reader has to type for `synod`, for each way in which the program is started, and that only commands are rewritten. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { asTyped, commandName, shellWord } from "./as-typed.ts";

const PATH = "/usr/local/bin:/usr/bin";
const STARTS: ReadonlyArray<readonly [what: string, script: string, workingDir: string, typed: string]> = [
  ["a clone", "/code/synod/bin/synod", "/code/synod", "bin/synod"],
  ["a clone, from its folder bin", "/code/synod/bin/synod", "/code/synod/bin", "./synod"],
  ["a clone, from elsewhere", "/code/synod/bin/synod", "/tmp", "/code/synod/bin/synod"],
  ["a clone below a name with spaces", "/my files/it's/bin/synod", "/tmp", "'/my files/it'\\''s/bin/synod'"],
  ["the executable, from the PATH", "synod", "/tmp", "synod"],
  ["the executable, renamed", "/tmp/synod-1.2.3", "/tmp", "./synod-1.2.3"],
  ["installed for everybody", "/usr/local/bin/synod", "/tmp", "synod"],
  ["installed in a project", "/code/shop/node_modules/.bin/synod", "/code/shop/src", "npx synod"],
  ["in a project without links, as on Windows", "/shop/node_modules/synod/bin/synod", "/shop", "npx synod"],
  ["for everybody without links", "/usr/bin/node_modules/synod/bin/synod", "/shop", "synod"],
  ["of a project elsewhere", "/shop/node_modules/.bin/synod", "/shopping", "/shop/node_modules/.bin/synod"],
  ["by pnpm in a project", "/shop/node_modules/.pnpm/synod@0.2.0/node_modules/synod/bin/synod", "/shop/src", "pnpm synod"],
  ["by pnpm elsewhere", "/shop/node_modules/.pnpm/synod@0.2.0/node_modules/synod/bin/synod", "/tmp", "/shop/node_modules/.bin/synod"],
  ["by pnpm for everybody", "/u/.local/share/pnpm/global/5/.pnpm/synod@0.2.0/node_modules/synod/bin/synod", "/tmp", "synod"],
  ["imported by another program", "/code/test.js", "/code", "synod"],
];

for (const [what, script, workingDir, typed] of STARTS) {
  test(`${what}: ${typed}`, () => {
    assert.equal(commandName({ script, workingDir, path: PATH }), typed);
  });
}

test("only commands are rewritten: not names, paths or data", () => {
  const text = "synod get k; `synod recover`; ./synod-data; /usr/bin/synod up; Synod is";
  assert.equal(asTyped(text, "npx synod"), "npx synod get k; `npx synod recover`; ./synod-data; /usr/bin/synod up; Synod is");
});

test("asTyped leaves quoted values alone, and takes no apostrophe for a quote", () => {
  for (const value of ["synod peer", "/my synod secret", "it's synod x"].map(shellWord)) {
    assert.equal(asTyped(`synod user get ${value}; synod status`, "npx synod"), `npx synod user get ${value}; npx synod status`);
  }
  const prose = "The members' logs, synod status and a server's disk";
  assert.equal(asTyped(prose, "npx synod"), prose.replace("synod", "npx synod"));
});
