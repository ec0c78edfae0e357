/** The secret file on a real disk: made once however many servers start together, refused where others may read it. */
import assert from "node:assert/strict";
import { fork } from "node:child_process";
import { once } from "node:events";
import { chmodSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { StorageFailure } from "../../core/storage/storage-failure.ts";
import type { Secret } from "../../grpc/tls/secret.ts";
import { openSecretFile, readSecretFile } from "./secret-file.ts";

function folder(context: TestContext): string {
  const path = mkdtempSync(join(tmpdir(), "synod-secret-"));
  context.after(() => rmSync(path, { recursive: true }));
  return path;
}

const filled = (number: number) => (count: number) => new Uint8Array(count).fill(number);
const fingerprints = (secrets: readonly Secret[]): string => secrets.map(({ fingerprint }) => fingerprint).join();

if (process.send !== undefined) {
  // One of several servers that start at the same moment.
  process.once("message", (path: string) => {
    process.send?.(fingerprints(openSecretFile(path, filled(process.pid % 251))));
    process.disconnect?.();
  });
} else {
  test("the first start makes a secret that only its user may read; all that start with it, and later, use that one", async (context) => {
    const path = join(folder(context), "secret");
    const starters = Array.from({ length: 5 }, () => fork(import.meta.filename));
    const told = starters.map((starter) => once(starter, "message"));
    for (const starter of starters) {
      starter.send(path);
    }
    const heard = new Set((await Promise.all(told)).map(([answer]) => String(answer)));
    assert.deepEqual([...heard], [fingerprints(readSecretFile(path))]);
    assert.equal(statSync(path).mode & 0o777, 0o600);
    assert.deepEqual(readdirSync(join(path, "..")), ["secret"]);
    const text = readFileSync(path, "utf8");
    openSecretFile(path, filled(9));
    assert.equal(readFileSync(path, "utf8"), text);
  });

  test("a new secret is never written into a file that somebody else has put there", (context) => {
    const home = folder(context);
    const trap = join(home, "trap");
    writeFileSync(trap, "");
    symlinkSync(trap, join(home, `secret.${"01".repeat(8)}`));
    assert.throws(() => openSecretFile(join(home, "secret"), filled(1)), /EEXIST/);
    assert.equal(readFileSync(trap, "utf8"), "");
  });

  test("a missing directory is named as such", (context) => {
    assert.throws(() => openSecretFile(join(folder(context), "home", "secret"), filled(1)), /the directory .*home does not exist/);
  });

  test("a file that cannot be used is refused with its name and what helps, and is never written over", (context) => {
    const path = join(folder(context), ".synod_secret");
    const failure = (work: () => unknown): string => {
      try {
        work();
      } catch (error) {
        assert.ok(error instanceof StorageFailure);
        assert.equal(error.path, path);
        return error.message;
      }
      return "none";
    };
    writeFileSync(path, "hunter2", { mode: 0o600 });
    assert.match(
      failure(() => openSecretFile(path, filled(1))),
      /line 1 is not a secret/,
    );
    assert.equal(readFileSync(path, "utf8"), "hunter2");
    writeFileSync(path, "12".repeat(32));
    chmodSync(path, 0o644);
    assert.equal(readSecretFile(path).length, 1, "a named file is used though others may read it");
    chmodSync(path, 0o646);
    assert.match(
      failure(() => readSecretFile(path)),
      /may change it.* chmod 600/,
    );
    chmodSync(path, 0o644);
    process.env["HOME"] = join(path, "..");
    assert.match(
      failure(() => openSecretFile(path, filled(1))),
      /other users .* chmod 600/,
    );
  });
}
