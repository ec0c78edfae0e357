/** The Synod that is measured: a checkout, under some Node.js. Figures must name both, and never depend on the caller's environment. */
import { execFileSync, spawnSync } from "node:child_process";
import { basename, delimiter, dirname, join, resolve } from "node:path";
import { fail } from "./flags.js";

/** Node reads the extra certificates at every start, which can quadruple its cost. No measured server needs them. */
const PLAIN_ENVIRONMENT = ["env", "-u", "NODE_EXTRA_CA_CERTS"];

export type Measured = {
  readonly commit: string;
  /** Such as `24.1.0`. */
  readonly nodeVersion: string;
  /** The words that start a server as a user does, before its settings. */
  readonly program: readonly string[];
  /** The words that start the same Node.js alone. */
  readonly bareNode: readonly string[];
};

/** The checkout at `root`, under the program `node`. */
export function measuredSynod(root: string, node = process.execPath): Measured {
  const nodeVersion = /^v([\d.]+)/.exec(spawnSync(resolve(node), ["--version"], { encoding: "utf8" }).stdout ?? "")?.[1];
  if (nodeVersion === undefined || basename(node) !== "node") {
    return fail(`${node} is no Node.js program called node\ntry: --node /path/to/bin/node`);
  }
  const git = (...args: string[]): string => execFileSync("git", args, { cwd: root, encoding: "utf8" }).trim();
  const isChanged = git("status", "--porcelain", "--untracked-files=no", "--", ":!*.md", ":!bench/results") !== "";
  const env = [...PLAIN_ENVIRONMENT, `PATH=${dirname(resolve(node))}${delimiter}${process.env["PATH"]}`];
  return {
    commit: `${git("rev-parse", "--short", "HEAD")}${isChanged ? "-dirty" : ""}`,
    nodeVersion,
    program: [...env, join(root, "bin", "synod"), "server"],
    bareNode: [...env, "node"],
  };
}
