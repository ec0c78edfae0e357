/** The Synod that is measured: a checkout, under some Node.js. Figures must name both, and never depend on the caller's environment. */
import { execFileSync, spawnSync } from "node:child_process";
import { existsSync, realpathSync } from "node:fs";
import { basename, delimiter, dirname, join, resolve } from "node:path";
import { fail } from "./flags.ts";
import { ROOT } from "./processes.ts";

/** Node reads the extra certificates at every start, which can quadruple its cost. No measured server needs them. */
const PLAIN_ENVIRONMENT = ["env", "-u", "NODE_EXTRA_CA_CERTS"];

/** The file of a certificate or key for measurements: `ca`, `server`, `server-key`, `client` or `client-key`. */
export const pemPath = (name: string): string => join(ROOT, "src", "grpc", "testdata", `${name}.pem`);

export type Measured = {
  /** The name of the folder, where that is no repository. */
  readonly commit: string;
  /** Such as `24.1.0`. */
  readonly nodeVersion: string;
  /** The words that start a server as a user does, before its settings. */
  readonly program: readonly string[];
  /** The words that start the same Node.js alone. */
  readonly bareNode: readonly string[];
};

/** The checkout at `root`, under the program `node`. */
export function measuredSynod(root: string, link = process.execPath): Measured {
  const node = existsSync(link) ? realpathSync(link) : link;
  const nodeVersion = /^v([\d.]+)/.exec(spawnSync(resolve(node), ["--version"], { encoding: "utf8" }).stdout ?? "")?.[1];
  if (nodeVersion === undefined || basename(node) !== "node") {
    return fail(`${node} is no Node.js program called node\ntry: --node /path/to/bin/node`);
  }
  const env = [...PLAIN_ENVIRONMENT, `PATH=${dirname(resolve(node))}${delimiter}${process.env["PATH"]}`];
  return {
    commit: existsSync(join(root, ".git")) ? commitAt(root) : basename(root),
    nodeVersion,
    program: [...env, join(root, "bin", "synod"), "server"],
    bareNode: [...env, "node"],
  };
}

function commitAt(root: string): string {
  const git = (...args: string[]): string => execFileSync("git", args, { cwd: root, encoding: "utf8" }).trim();
  const isChanged = git("status", "--porcelain", "--untracked-files=no", "--", ":!*.md", ":!bench/results") !== "";
  return `${git("rev-parse", "--short", "HEAD")}${isChanged ? "-dirty" : ""}`;
}
