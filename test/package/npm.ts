/** Running npm and other programs in a project outside of the checkout. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";

// scripts/test.js keeps the machine's own certificates from other tests. The registry may need them.
process.env["NODE_EXTRA_CA_CERTS"] ??= process.env["TEST_EXTRA_CA_CERTS"] ?? "";

const RUN_MS_MAX = 300_000;
/** How npm says that no registry can be reached. */
const OFFLINE = /ENOTFOUND|EAI_AGAIN|ECONNREFUSED|ENETUNREACH|ETIMEDOUT/;

/** The report of `npm pack --json`. */
export type Packed = {
  readonly filename: string;
  readonly files: ReadonlyArray<{ readonly path: string }>;
};

/** Runs a program in `cwd`, which must succeed, and returns its output. */
export function run(cwd: string, command: string, ...args: readonly string[]): string {
  const { status, stdout, stderr } = spawnSync(command, args, { cwd, encoding: "utf8", timeout: RUN_MS_MAX });
  assert.equal(status, 0, `${command} ${args.join(" ")}\n${stdout}${stderr}`);
  return stdout;
}

/** Runs an npm command that needs the registry. Undefined if that cannot be reached. */
export function npmOnline(cwd: string, ...args: readonly string[]): string | undefined {
  try {
    return run(cwd, "npm", "--loglevel=error", ...args);
  } catch (error) {
    if (OFFLINE.test(String(error))) {
      return undefined;
    }
    throw error;
  }
}
