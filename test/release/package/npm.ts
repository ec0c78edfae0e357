/** Running npm and other programs in a project outside of the checkout. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";

// scripts/test.js keeps the machine's own certificates from other tests. The registry may need them.
process.env["NODE_EXTRA_CA_CERTS"] ??= process.env["TEST_EXTRA_CA_CERTS"] ?? "";
// The runner's cache is for the sources. An installed package must find a place of its own.
delete process.env["NODE_COMPILE_CACHE"];

const RUN_MS_MAX = 300_000;
/** How npm says that no registry can be reached. */
const OFFLINE = /ENOTFOUND|EAI_AGAIN|ECONNREFUSED|ENETUNREACH|ETIMEDOUT/;

export const NO_REGISTRY = "the npm registry cannot be reached";

/** A folder to run programs in, and their environment if it is not ours. */
export type Place = string | { readonly cwd: string; readonly env: NodeJS.ProcessEnv };

/** Runs a program, which must succeed, and returns its output. */
export function run(place: Place, command: string, ...args: readonly string[]): string {
  const options = typeof place === "string" ? { cwd: place } : place;
  const { status, stdout, stderr } = spawnSync(command, args, { ...options, encoding: "utf8", timeout: RUN_MS_MAX });
  assert.equal(status, 0, `${command} ${args.join(" ")}\n${stdout}${stderr}`);
  return stdout;
}

/** Runs a program that needs the registry. Undefined if that cannot be reached. */
export function runOnline(place: Place, command: string, ...args: readonly string[]): string | undefined {
  try {
    return run(place, command, ...args);
  } catch (error) {
    if (OFFLINE.test(String(error))) {
      return undefined;
    }
    throw error;
  }
}

export function npmOnline(cwd: string, ...args: readonly string[]): string | undefined {
  return runOnline(cwd, "npm", "--loglevel=error", ...args);
}

/** Packs the package in `source`, and returns the name of the tarball in `destination`. */
export function pack({ source, destination }: { readonly source: string; readonly destination: string }): string {
  // npm 11 reports a list, and npm 12 an object by the package's name.
  const [packed] = Object.values<{ filename: string }>(JSON.parse(run(destination, "npm", "pack", "--json", "--silent", source)));
  return packed?.filename ?? assert.fail("npm packed nothing");
}
