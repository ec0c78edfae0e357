/** The library reads the certificates that etcdctl's variables name in every form that the commands read. */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { temporaryFolder } from "../../../src/base/testing/temporary-folder.ts";
import { connect } from "../../../src/client/index.ts";
import { startServer } from "../../../src/main/embedded/index.ts";
import { pemPath } from "../../support/measured.ts";
import { PATIENCE_MS } from "../../support/wait.ts";

test("ETCDCTL_CACERT may have any line ends, a byte-order mark, or UTF-16", async () => {
  await using server = await startServer({ inMemory: true, cert: pemPath("server"), key: pemPath("server-key") });
  const [ca, path] = [readFileSync(pemPath("ca"), "utf8"), join(temporaryFolder(), "ca.pem")];
  Object.assign(process.env, { SYNOD_ENDPOINTS: server.endpoint, ETCDCTL_CACERT: path });
  for (const form of [ca.replaceAll("\n", "\r"), ca.replaceAll("\n", "\r\n"), `\ufeff${ca}`, Buffer.from(`\ufeff${ca}`, "utf16le")]) {
    writeFileSync(path, form);
    await using db = connect(undefined, { timeoutMs: PATIENCE_MS, dialTimeoutMs: PATIENCE_MS });
    assert.equal(await db.count({ prefix: "a" }), 0);
  }
});
