/**
 * Runs every command in the manual that installs one of our packages, as printed. Each starts from a fresh clone of the working tree. A
 * project is then committed and cloned, and must get the package again by `npm ci`. Needs git and the npm registry, and skips without them.
 * Each npm has a test file of its own, because each takes minutes.
 */
import assert from "node:assert/strict";
import { existsSync, mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { ONLY_IN_FULL } from "../../../src/base/testing/run-settings.ts";
import { freePorts, ROOT } from "../../support/processes.ts";
import { commitAll, copyCheckout } from "./checkout.ts";
import { useInstalled, whileUp } from "./installed.ts";
import { fillIn, installCommands, makeProject, userEnvironment, VERSION } from "./instructions.ts";
import { NO_REGISTRY, run, runOnline } from "./npm.ts";

export const SKIP = ONLY_IN_FULL || (!existsSync(join(ROOT, ".git")) && "this is not a git checkout");

/** A user's folder with a fresh clone, `synod`, of `repository`. */
type User = { readonly folder: string; readonly clone: string; readonly repository: string; readonly env: NodeJS.ProcessEnv };

/** `npmFolder` holds the npm to use, if not that of the PATH. */
export async function tryEveryWay(t: TestContext, npmFolder?: string): Promise<void> {
  const repository = copyCheckout(temporaryFolder(t));
  const newUser = (sub: TestContext): User => {
    const folder = temporaryFolder(sub);
    run(folder, "git", "clone", "--quiet", repository, "synod");
    return { folder, clone: join(folder, "synod"), repository, env: userEnvironment(folder, npmFolder) };
  };
  const pages = run(ROOT, "git", "ls-files", "*.md", ":!CHANGELOG.md").trim().split("\n");
  const commands = [...new Set(pages.flatMap(installCommands))];
  for (const way of [/ -g .*\.tgz/, /install \.\/synod-V/, / -g .*git\+/, /install git\+/, /synod-client/]) {
    assert.ok(
      commands.some((command) => way.test(command)),
      `the manual has no command like ${way}`,
    );
  }
  for (const command of commands) {
    await t.test(command, (sub) => (command.includes(" -g ") ? installGlobally : installInProject)(sub, newUser(sub), command));
  }
  await t.test("npm test and npm start", (sub) => testAndStart(sub, newUser(sub)));
}

function temporaryFolder(t: TestContext): string {
  const folder = realpathSync(mkdtempSync(join(tmpdir(), "synod-ways-")));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  return folder;
}

async function installGlobally(t: TestContext, { folder, clone, repository, env }: User, command: string): Promise<void> {
  // install.md has the reader pack in the clone, and copy the file to a machine without one.
  const needsFile = command.includes(".tgz") && !command.includes("npm pack");
  const line = needsFile ? `npm pack && mv synod-VERSION.tgz .. && cd .. && ${command}` : command;
  if (runOnline({ cwd: command.includes("git+") ? folder : clone, env }, "sh", "-c", fillIn(line, repository)) === undefined) {
    return t.skip(NO_REGISTRY);
  }
  assert.equal(run(clone, "git", "status", "--porcelain"), "", "packing leaves the clone clean");
  rmSync(clone, { recursive: true }); // what is installed must not lean on it
  await useInstalled(folder, join(folder, "prefix/bin/synod"));
}

async function installInProject(t: TestContext, { folder, clone, repository, env }: User, command: string): Promise<void> {
  const project = makeProject(join(folder, "project"));
  if (runOnline({ cwd: project, env }, "sh", "-c", fillIn(command, repository)) === undefined) {
    return t.skip(NO_REGISTRY);
  }
  const isClient = command.includes("synod-client");
  const [library, program] = isClient ? ["synod-client", "node_modules/.bin/synodctl"] : ["synod/client", "node_modules/.bin/synod"];
  assert.ok(run(project, program, "--version").includes(VERSION));
  assert.equal(run(clone, "git", "status", "--porcelain"), "", "packing leaves the clone clean");
  assert.equal(JSON.parse(readFileSync(join(project, "package.json"), "utf8")).scripts, undefined, "our scripts leave the project alone");

  // A colleague has only what the project has committed.
  const copy = join(folder, "colleague");
  writeFileSync(join(project, ".gitignore"), "node_modules\n");
  run(project, "git", "init", "--quiet");
  commitAll(project);
  run(folder, "git", "clone", "--quiet", project, copy);
  rmSync(project, { recursive: true });
  rmSync(clone, { recursive: true });
  run({ cwd: copy, env }, "npm", "ci");
  assert.equal(run(copy, process.execPath, "--print", `typeof require("${library}").connect`), "function\n");
  assert.ok(run(copy, program, "--version").includes(VERSION));
  if (!isClient) {
    await useInstalled(copy, join(copy, program));
  }
}

async function testAndStart(t: TestContext, { clone, env }: User): Promise<void> {
  const place = { cwd: clone, env: { ...env, NODE_TEST_CONTEXT: undefined } };
  const printed = runOnline(place, "npm", "test", "--", "src/base/address.test");
  if (printed === undefined) {
    return t.skip(NO_REGISTRY);
  }
  assert.match(printed, /^[1-9]\d* passed, 0 failed$/m);
  const [port, paxosPort] = await freePorts(2);
  await whileUp(place, ["npm", "start", "--", "1", "--port", `${port}`, "--paxos-port", `${paxosPort}`], () => {
    assert.equal(run(clone, "bin/synod", "put", "city", "Paris", "--endpoints", `127.0.0.1:${port}`, "--command-timeout", "60s"), "OK\n");
  });
}
