// Only in a full run.
/**
 * The package synod-client as a user gets it: packed, installed into a strict TypeScript project outside of the checkout, compiled as ESM
 * and as CommonJS by the oldest and the newest compiler, and run against a server on two versions of Node.
 */
import assert from "node:assert/strict";
import { cpSync, mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { withCluster } from "../../support/cluster.ts";
import { ROOT } from "../../support/processes.ts";
import { NO_REGISTRY, npmOnline, pack, run } from "./npm.ts";

const COMPILERS = ["5.6.2", "6.0.3"];
const { SYNOD_OTHER_NODE } = process.env;

/** Without Node's types, and with the package's own declarations checked. */
const compilerOptions = {
  strict: true,
  exactOptionalPropertyTypes: true,
  noUncheckedIndexedAccess: true,
  skipDefaultLibCheck: true,
  target: "es2022",
  module: "node16",
  types: [],
};

/** Valid both as an ES module and as CommonJS. */
const programFor = (endpoint: string): string => `
import { connect, json, type Store, StoreError } from "synod-client";

async function main(): Promise<void> {
  await using db = connect("${endpoint}", { timeoutMs: 60_000 });
  const jobs: Store<{ tries: number }> = db.namespace("jobs/").as(json<{ tries: number }>());
  await using lock = await db.lock("locks/jobs");
  const done = await jobs.txn((step) => ({ if: [step.held(lock)], do: [step.put("a", { tries: 3 }), step.get("a")] }));
  // @ts-expect-error The types know the values of each view.
  const error: unknown = await db.put("a", 3).catch((thrown) => thrown);
  console.log(done.succeeded && done.results[1]?.value.tries, error instanceof StoreError && error.code);
}
void main();
`;

/** Packs a copy of the sources, because packing rebuilds the files from which other tests run synodctl. It lacks the server's. */
function packCopy(copy: string, destination: string): string {
  for (const path of [
    "packages",
    ..."base client connect follow grpc mirror package revert terminal tools".split(" ").map((part) => `src/${part}`),
    "scripts",
    "LICENSE",
    "package.json",
    "tsconfig.base.json",
  ]) {
    cpSync(join(ROOT, path), join(copy, path), { recursive: true });
  }
  symlinkSync(join(ROOT, "node_modules"), join(copy, "node_modules"));
  return pack({ source: join(copy, "packages/client"), destination });
}

test("synod-client works in a project of its own", (t) =>
  withCluster({ size: 1 }, async (cluster) => {
    const folder = join(cluster.folder, "project");
    const endpoint = cluster.server(0).clientAddress;
    const program = programFor(endpoint);
    const files = { "package.json": "{}", "tsconfig.json": JSON.stringify({ compilerOptions }), "app.mts": program, "app.cts": program };
    mkdirSync(folder);
    for (const [name, text] of Object.entries(files)) {
      writeFileSync(join(folder, name), text);
    }
    const tarball = packCopy(join(cluster.folder, "sources"), folder);
    run(folder, "npm", "install", "--offline", "--no-audit", `./${tarball}`);

    await t.test("it is one package, of the server's version", () => {
      assert.deepEqual(readdirSync(join(folder, "node_modules")), [".bin", ".package-lock.json", "synod-client"]);
      assert.equal(tarball, `synod-client-${JSON.parse(readFileSync(join(ROOT, "package.json"), "utf8")).version}.tgz`);
    });

    await t.test("synodctl works", () => {
      const synodctl = (...words: string[]) => run(folder, "node_modules/.bin/synodctl", "--endpoints", endpoint, ...words);
      assert.equal(synodctl("put", "city", "Paris") + synodctl("get", "city"), "OK\ncity\nParis\n");
      assert.ok(synodctl("version").includes(tarball.slice("synod-client-".length, -".tgz".length)));
    });

    const runBoth = (node: string): void => {
      assert.equal(run(folder, node, "app.mjs") + run(folder, node, "app.cjs"), "3 bad-value\n".repeat(2));
    };
    await t.test("a program compiles and runs, by import and by require", () => {
      run(folder, join(ROOT, "node_modules/.bin/tsc"));
      runBoth(process.execPath);
    });
    await t.test("on another Node", { skip: SYNOD_OTHER_NODE === undefined && "SYNOD_OTHER_NODE names none" }, () =>
      runBoth(SYNOD_OTHER_NODE ?? ""),
    );
    for (const version of COMPILERS) {
      await t.test(`with TypeScript ${version}`, (sub) => {
        if (npmOnline(folder, "install", "--prefer-offline", "--no-audit", `typescript@${version}`) === undefined) {
          return sub.skip(NO_REGISTRY);
        }
        run(folder, "node_modules/.bin/tsc");
        runBoth(process.execPath);
      });
    }
  }));
