/**
 * The package as a user gets it: packed from the last commit, then installed into an empty project. Checks its size and contents, the
 * command, the web page, the README's program and the embedded server. Needs the npm registry, and skips without it.
 */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { ending, freePorts, ROOT } from "../support/processes.js";
import { until } from "../support/wait.js";
import { npmOnline, type Packed, run } from "./npm.js";

const SERVERS = 3;
const PACKAGE_BYTES_MAX = 400_000;
/** Every file that the package may hold. */
const SHIPPED =
  /^(LICENSE|README\.md|package\.json|bin\/(synod|notify-socket\.pl)|proto\/\w+\.proto|dist\/(synod|console)\/[\w.-]+(?<!\.map))$/;
/** Names from the simulator, its planted bugs and the tests, and the mark of a source map. */
const NOT_THE_PRODUCT = /runScenario|drawScenario|live-quorum|node:test|fast-check|sourceMappingURL/;

/** Valid both as an ES module and as CommonJS. Prints a value, then an error with its stack. */
const EMBEDDING = `
import { startServer } from "synod";
import { connect } from "synod/client";

async function main(): Promise<void> {
  await using server = await startServer({ inMemory: true });
  await using store = connect(server.endpoint);
  await store.put("apple", "red");
  console.log(await store.get("apple"));
  // @ts-expect-error The types know the allowed values.
  await startServer({ inMemory: true, logLevel: "loud" }).catch(console.log);
}
void main();
`;

/** The README's program, with `endpoints` in place of its own. */
function readmeProgram(endpoints: readonly string[]): string {
  const blocks = [...readFileSync(join(ROOT, "README.md"), "utf8").matchAll(/```ts\n(.*?)```/gs)].map(([, text = ""]) => text);
  const program = blocks.find((text) => text.includes('from "synod/client"'));
  assert.ok(program, "the README has a program that imports synod/client");
  const changed = program.replace(/localhost:800(\d)/g, (_, index: string) => endpoints[Number(index)] ?? "");
  assert.notEqual(changed, program, "the README's program names its endpoints");
  return changed;
}

test("the package is small, installs, and works", async (context) => {
  if (!existsSync(join(ROOT, ".git"))) {
    return context.skip("this is not a git checkout: there is nothing to install from");
  }
  const folder = mkdtempSync(join(tmpdir(), "synod-install-"));
  try {
    writeFileSync(join(folder, "package.json"), JSON.stringify({ name: "empty-project", private: true, type: "module" }));
    const source = `git+${pathToFileURL(ROOT).href}`;
    const report = npmOnline(folder, "pack", "--json", source);
    if (report === undefined) {
      return context.skip("the npm registry cannot be reached");
    }
    const [packed] = JSON.parse(report) as [Packed];
    run(folder, "npm", "install", "--no-audit", "--no-fund", "--prefer-offline", `./${packed.filename}`);
    await context.test("it holds the product alone", () => checkContents(folder, packed));
    await context.test("a server is embedded by import and by require", () => embed(folder));
    await context.test("the command, the web page and the README's program work", () => useInstalled(folder));
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
});

function checkContents(folder: string, { size, files }: Packed): void {
  assert.ok(size < PACKAGE_BYTES_MAX, `the package has ${size} bytes; docs/adr/0005-a-small-package.md says where they go`);
  for (const { path } of files) {
    assert.match(path, SHIPPED);
    if (path.endsWith(".js")) {
      assert.equal(NOT_THE_PRODUCT.exec(readFileSync(join(folder, "node_modules/synod", path), "utf8"))?.[0], undefined, path);
    }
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
  }
}

/** The command and the servers that it started begin with a large heap, which node takes on its command line only. Linux tells it. */
function checkHeaps(pid: number): void {
  if (process.platform !== "linux") {
    return;
  }
  const children = readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8").trim().split(" ");
  assert.equal(children.length, SERVERS);
  for (const one of [pid, ...children]) {
    assert.match(readFileSync(`/proc/${one}/cmdline`, "utf8"), /\0--initial-old-space-size=\d+\0/);
  }
}

async function useInstalled(folder: string): Promise<void> {
  const ports = await freePorts(2 * SERVERS);
  const [port = 0, paxosPort = 0] = [ports[0], ports[SERVERS]];
  const endpoints = ports.slice(0, SERVERS).map((one) => `127.0.0.1:${one}`);
  const up = spawn(join(folder, "node_modules/.bin/synod"), ["up", `${SERVERS}`, "--port", `${port}`, "--paxos-port", `${paxosPort}`], {
    cwd: folder,
    stdio: ["ignore", "pipe", "inherit"],
  });
  try {
    let printed = "";
    up.stdout.setEncoding("utf8").on("data", (text: string) => {
      printed += text;
    });
    await until("the installed command's cluster", () => (printed.includes("Ready") ? true : null));
    checkHeaps(up.pid ?? 0);
    assert.match(await (await fetch(`http://${endpoints[0]}/main.js`)).text(), /document\./);
    assert.match(await (await fetch(`http://${endpoints[0]}/main.css`)).text(), /color:/);

    writeFileSync(join(folder, "program.ts"), readmeProgram(endpoints));
    compile(folder, "--types", "node", "program.ts");
    assert.match(run(folder, process.execPath, "program.js"), /^green$/m);
  } finally {
    up.kill("SIGTERM");
    await ending(up);
  }
}
