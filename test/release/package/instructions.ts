/** The manual's commands that install Synod, read from its text, and the surroundings in which a test types them. */
import assert from "node:assert/strict";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { pathToFileURL } from "node:url";
import { ROOT } from "../../support/processes.ts";
import { run } from "./npm.ts";

export const VERSION: string = JSON.parse(readFileSync(join(ROOT, "package.json"), "utf8")).version;

/** A command of npm on a line of its own or between backticks, up to its comment. */
const NPM_COMMAND = /(?<=^|`)npm [^`#\n]+/gm;
const INSTALLS_SYNOD = /npm (install|i|add) .*(synod|git\+)/;

/** The commands on a page that install one of our packages, in the page's order. */
export function installCommands(page: string): string[] {
  const commands = readFileSync(join(ROOT, page), "utf8").match(NPM_COMMAND) ?? [];
  return commands.filter((command) => INSTALLS_SYNOD.test(command)).map((command) => command.trim());
}

/** Replaces what the manual leaves to its reader. */
export function fillIn(command: string, repository: string): string {
  return command.replaceAll("VERSION", VERSION).replaceAll("<URL of this repository>", pathToFileURL(repository).href);
}

export function makeProject(project: string): string {
  mkdirSync(project);
  writeFileSync(join(project, "package.json"), JSON.stringify({ name: "empty-project", private: true, type: "module" }));
  return project;
}

/** An environment in which `npm install -g` writes to `prefix` in `folder`. `npmFolder` holds another npm than that of the PATH. */
export function userEnvironment(folder: string, npmFolder?: string): NodeJS.ProcessEnv {
  const prefix = join(folder, "prefix");
  const inherited = Object.entries(process.env).filter(([name]) => !/^npm_config_(prefix|allow.git)$/i.test(name));
  const env = {
    ...Object.fromEntries(inherited),
    ...(npmFolder === undefined ? {} : { PATH: `${npmFolder}${delimiter}${process.env["PATH"]}` }),
    npm_config_prefix: prefix,
    npm_config_audit: "false",
    npm_config_fund: "false",
    npm_config_prefer_offline: "true",
  };
  assert.equal(run({ cwd: folder, env }, "npm", "prefix", "--global").trim(), prefix, "no test may install for the whole machine");
  return env;
}
