// Only in a full run.
/**
 * The package as users get it: installed into a project by the README's command, from a copy of the working tree, and followed by a cluster,
 * a put and a get. Also checks its contents, the embedded server, and the manual's first programs. ways.ts has the other ways to
 * install with npm. Needs git and the npm registry, and skips without them.
 */
import assert from "node:assert/strict";
import { once } from "node:events";
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { type TestContext, test } from "node:test";
import { ONLY_IN_FULL } from "../../../src/base/testing/run-settings.ts";
import { ROOT } from "../../support/processes.ts";
import { copyCheckout } from "./checkout.ts";
import { useInstalled, whileUp } from "./installed.ts";
import { fillIn, installCommands, makeProject, userEnvironment, VERSION } from "./instructions.ts";
import { NO_REGISTRY, npmOnline, run, runOnline } from "./npm.ts";

const PNPM = ["exec", "--yes", "--prefer-offline", "pnpm@12.32.0", "--"];
/** Every file that the package may hold. */
const SHIPPED =
  /^(LICENSE|\w+\.md|package\.json|bin\/.+|deploy\/.+|proto\/.+|docs\/.+|bench\/results\/.+|sim\/mutants\/\w+\.md|dist\/(synod|console)\/[\w.-]+(?<!\.map))$/;
/** Only these pages may link into src/, which is not shipped. They are for readers who have a clone. */
const MAPS_OF_THE_CODE = ["docs/start/paxos-tutorial.md", "docs/internals/architecture.md"];
/** Names from the simulator, its planted bugs and the tests, and the mark of a source map. */
const NOT_THE_PRODUCT = /runScenario|drawScenario|live-quorum|node:test|fast-check|sourceMappingURL/;

/** Valid both as an ES module and as CommonJS. Prints a value, then an error with its stack. */
const EMBEDDING = `
import { startServer } from "synod";
import { connect } from "synod/client";

async function main(): Promise<void> {
  await using server = await startServer({ inMemory: true, rootPassword: "secret" }); // needs the thread's own file
  await using store = connect(server.endpoint, { login: { user: "root", password: "secret" } });
  await store.put("apple", "red");
  console.log(await store.get("apple"));
  // @ts-expect-error The types know the allowed values.
  await startServer({ inMemory: true, logLevel: "loud" }).catch(console.log);
}
void main();
`;

test("the package installs and works", async (t) => {
  if (!existsSync(join(ROOT, ".git"))) {
    return t.skip("this is not a git checkout: there is nothing to install from");
  }
  const folder = mkdtempSync(join(tmpdir(), "synod-install-"));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  const [checkout, project] = [copyCheckout(join(folder, "synod")), makeProject(join(folder, "project"))];
  const command = installCommands("README.md").find((one) => !one.includes(" -g ")) ?? assert.fail("the README installs into no project");
  const isInstalled = runOnline({ cwd: project, env: userEnvironment(folder) }, "sh", "-c", fillIn(command, checkout)) !== undefined;
  const skip = !isInstalled && NO_REGISTRY;
  const tarball = join(project, `synod-${VERSION}.tgz`);
  assert.equal(run(checkout, "git", "diff", "package.json"), "", "packing puts the script prepare back");
  await t.test("npm: a cluster, a put and a get", { skip }, () => useInstalled(project, join(project, "node_modules/.bin/synod")));
  await t.test("pnpm: a cluster, a put and a get", { skip: ONLY_IN_FULL || skip }, async (sub) => {
    const other = makeProject(join(folder, "pnpm"));
    if (npmOnline(other, ...PNPM, "add", "--prefer-offline", "--store-dir", "store", tarball) === undefined) {
      return sub.skip(NO_REGISTRY);
    }
    await useInstalled(other, join(other, "node_modules/.bin/synod"));
  });
  await t.test("it holds the product, its manual and its licences", { skip }, () => checkContents(project, tarball));
  await t.test("a server is embedded by import and by require", { skip }, () => embed(project));
  await t.test("the manual's first programs run as printed against npm start", (sub) => runFirstPrograms(sub, checkout));
  await t.test("synod sim runs in a checkout, and elsewhere says that it needs one", { skip }, () => {
    const words = ["sim", "--seed", "1", "--servers", "1", "--faults", "none", "--json"];
    assert.match(run(checkout, "bin/synod", ...words), /"seed":1\b/);
    assert.throws(() => run(project, "node_modules/.bin/synod", ...words), /needs a checkout/);
  });
  await t.test("the program that the workflow runs on Windows passes here", { skip: ONLY_IN_FULL || skip }, () => {
    run(project, "npm", "pack", "../synod/packages/client");
    run(project, "npm", "install", `./synod-client-${VERSION}.tgz`);
    writeFileSync(join(project, "smoke.mjs"), readFileSync(join(ROOT, "test/release/package/smoke.mjs")));
    assert.match(run(project, process.execPath, "smoke.mjs"), /servers in memory work/);
  });
});

function checkContents(project: string, tarball: string): void {
  const read = (path: string): string => readFileSync(join(project, "node_modules/synod", path), "utf8");
  const paths = run(project, "tar", "-tzf", tarball)
    .trim()
    .replaceAll(/^package\//gm, "")
    .split("\n");
  for (const path of paths) {
    assert.match(path, SHIPPED);
  }
  const code = paths.flatMap((path) => (/\.c?js$/.test(path) ? read(path) : [])).join("");
  assert.equal(NOT_THE_PRODUCT.exec(code)?.[0], undefined);
  for (const [cited] of code.matchAll(/(?<![\w-])docs\/[\w/-]+\.md/g)) {
    assert.ok(paths.includes(cited), `${cited} is cited, and not shipped`);
  }
  for (const page of paths.filter((path) => path.endsWith(".md"))) {
    for (const [, link = ""] of read(page).matchAll(/\]\(([\w./-]+)[#)]/g)) {
      const target = join(dirname(page), link);
      const isSource = MAPS_OF_THE_CODE.includes(page) && /^src(\/|$)/.test(target);
      assert.ok(
        existsSync(join(isSource ? ROOT : join(project, "node_modules/synod"), target)),
        `${page} links to ${link}, which is not shipped`,
      );
    }
  }
  assert.equal(JSON.parse(read("package.json")).scripts.prepare, undefined, "npm 11 would warn of it at each install");
  assert.ok(paths.includes("proto/admin.proto"));
  for (const path of run(ROOT, "git", "ls-files", "deploy/chart", "deploy/synod*", "deploy/*alerts*").trim().split("\n")) {
    assert.ok(paths.includes(path), `${path} is not shipped`);
  }
  const bundled = new Set([...code.matchAll(/^\/\/ .*node_modules\/((?:@[^/]+\/)?[^/]+)/gm)].map(([, name]) => name));
  assert.ok(bundled.has("@bufbuild/protobuf"));
  for (const name of bundled) {
    assert.match(read("dist/synod/LICENSES.txt"), new RegExp(`^${name} \\d.*\\n\\n[^]{0,200}(Copyright|Apache License\\s+Version 2)`, "m"));
  }
}

/** Compiles as a strict project does. Node's types are there only if `args` ask for them. */
function compile(folder: string, ...args: readonly string[]): void {
  const options = ["--strict", "--target", "es2023", "--module", "node16", "--typeRoots", join(ROOT, "node_modules/@types")];
  run(folder, process.execPath, join(ROOT, "node_modules/typescript/bin/tsc"), ...options, ...args);
}

function embed(folder: string): void {
  const sources = ["embed.mts", "embed.cts"];
  for (const source of sources) {
    writeFileSync(join(folder, source), EMBEDDING);
  }
  compile(folder, ...sources);
  for (const source of sources) {
    const printed = run(folder, process.execPath, source.replace(/ts$/, "js"));
    assert.match(printed, /^red\nSettingError: log_level /, "classes keep their names");
    assert.match(printed, /\bat resolveServerConfig \(/, "so do functions");
  }
}

async function runFirstPrograms(t: TestContext, checkout: string): Promise<void> {
  for (const port of [8000, 9000].flatMap((first) => [0, 1, 2, 3, 4].map((offset) => first + offset))) {
    const probe = createServer();
    try {
      await once(probe.listen(port, "127.0.0.1"), "listening");
    } catch {
      return t.skip(`port ${port}, which npm start needs, is in use`);
    }
    await once(probe.close(), "close");
  }
  await whileUp(checkout, ["npm", "start"], () => {
    for (const [page, prints] of Object.entries({
      "README.md": /^green\nlocked\nleading\n$/,
      "docs/develop/client.md": /^Paris\nundefined\n$/,
    })) {
      const blocks = [...readFileSync(join(checkout, page), "utf8").matchAll(/^```[jt]s\n(.*?)^```$/gms)].map(([, text = ""]) => text);
      const program = blocks.find((text) => text.includes('connect("')) ?? assert.fail(`${page} has no program that connects`);
      writeFileSync(join(checkout, "app.mjs"), program);
      assert.match(run(checkout, process.execPath, "app.mjs"), prints);
    }
  });
}
