// Only in a full run.
/**
 * Both tarballs under their users' tools: Jest and ts-jest, TypeScript's ways to find a module, a bundler, TypeDoc, publint and
 * arethetypeswrong. The tools are large, so the test installs them itself. It skips without git or the npm registry.
 */
import assert from "node:assert/strict";
import { cpSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { ROOT } from "../../support/processes.ts";
import { copyCheckout } from "./checkout.ts";
import { NO_REGISTRY, npmOnline, pack, run } from "./npm.ts";

const INSTALL = ["install", "--prefer-offline", "--ignore-scripts", "--no-audit", "--no-fund"];
const TOOLS = ["jest@30.5.2", "ts-jest@29.4.16", "typescript@6.0.3", "publint@0.3.25", "@arethetypeswrong/cli@0.18.6", "ws@8.23.4"];
const MODULE_BY_RESOLUTION = { node10: "commonjs", node16: "node16", bundler: "esnext" };

const FILES = {
  "package.json": "{}",
  "tsconfig.json": JSON.stringify({ compilerOptions: { strict: true, target: "es2022", skipLibCheck: true } }),
  "typed.test.ts": `
import { expect, test } from "@jest/globals";
import { startServer } from "synod";
import { connect } from "synod/client";
import * as alone from "synod-client";

test("a name can be taken only once", async () => {
  await using server = await startServer({ inMemory: true });
  await using one = connect(server.endpoint);
  await using other = alone.connect(server.endpoint);
  expect(await one.create("users/ada", "first")).toBeDefined();
  expect(await other.create("users/ada", "second")).toBeUndefined();
}, 60_000);
`,
  "same.mjs": `
import assert from "node:assert/strict";
import { createRequire } from "node:module";

for (const name of ["synod", "synod/client", "synod-client"]) {
  assert.deepEqual({ ...(await import(name)) }, { ...createRequire(import.meta.url)(name) });
}
`,
  "app.mjs": `
import { connect } from "synod-client";
import { connect as connectBundled } from "synod/client";
import { startServer } from "./server.mjs";

const server = await startServer({ inMemory: true });
const [db, other] = [connect(server.endpoint), connectBundled(server.endpoint)];
await db.put("city", "Paris");
console.log(await other.get("city"));
await Promise.all([db.close(), other.close()]);
await server.stop();
`,
  "server.mjs": 'export * from "synod";',
};

test("the packages work with their users' tools", { skip: !existsSync(join(ROOT, ".git")) && "this is not a git checkout" }, async (t) => {
  const folder = mkdtempSync(join(tmpdir(), "synod-tools-"));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  const [checkout, project] = [copyCheckout(join(folder, "checkout")), join(folder, "project")];
  const tarballs = [checkout, join(checkout, "packages/client")].map((source) => join(folder, pack({ source, destination: folder })));
  cpSync(join(ROOT, "test/release/package/jest"), project, { recursive: true });
  for (const [name, text] of Object.entries(FILES)) {
    writeFileSync(join(project, name), text);
  }
  if (npmOnline(project, ...INSTALL, ...TOOLS, ...tarballs) === undefined) {
    return t.skip(NO_REGISTRY);
  }
  const tool = (name: string, ...args: string[]): void => void run(project, `node_modules/.bin/${name}`, ...args);
  tool("synod", "certs");

  await t.test("publint and arethetypeswrong find nothing", () => {
    for (const tarball of tarballs) {
      tool("publint", "--strict", tarball);
      tool("attw", "--no-definitely-typed", tarball);
    }
  });
  await t.test("TypeDoc writes the client's reference without a warning", () => {
    run(checkout, "npm", "run", "reference");
    assert.match(readFileSync(join(checkout, "dist/reference/functions/connect.html"), "utf8"), /ETCDCTL_ENDPOINTS/);
  });
  for (const [resolution, module] of Object.entries(MODULE_BY_RESOLUTION)) {
    await t.test(`types by ${resolution}`, () =>
      tool("tsc", "--noEmit", "--module", module, "--moduleResolution", resolution, "--ignoreDeprecations", "6.0"),
    );
  }
  await t.test("both clients can be bundled into an ES module", () => {
    const flags = ["--bundle", "--platform=node", "--format=esm", "--external:./server.mjs", "--outfile=bundle.mjs"];
    run(project, join(ROOT, "node_modules/.bin/esbuild"), "app.mjs", ...flags);
    assert.equal(run(project, process.execPath, "bundle.mjs"), "Paris\n");
  });
  const jest = (...args: string[]): void => tool("jest", "--cacheDirectory", join(folder, "cache"), ...args);
  await t.test("import and require give the same things", () => void run(project, process.execPath, "same.mjs"));
  await t.test("Jest without a configuration", () => jest("server.test"));
  await t.test("ts-jest", () => jest("--preset", "ts-jest", "typed.test"));
});
