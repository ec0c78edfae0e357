/** A server on a disk that answers as Docker Desktop's bind mounts do. Only `statfs` is imitated, since Linux cannot make such a disk. */
import { match } from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { test } from "node:test";
import { temporaryFolder } from "../../../src/base/testing/temporary-folder.ts";
import { Host } from "../../support/host.ts";
import { freePorts, SYNOD } from "../../support/processes.ts";

const VIRTIOFS = `
const fs = require("node:fs");
const { statfs } = fs.promises;
fs.promises.statfs = async (path) => {
  const freeMebibytes = fs.existsSync("filled") ? 32 : 160;
  return { ...(await statfs(path)), bsize: 2 ** 20, frsize: 4096, bavail: freeMebibytes * 256 };
};`;

test("free space is counted in blocks, not in the best size for a transfer", async (t) => {
  const [client, peer] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
  const host = new Host({ folder: temporaryFolder(), env: { SYNOD_ENDPOINTS: `${client}` } });
  t.after(() => host.stop("SIGKILL"));
  writeFileSync(host.path("virtiofs.cjs"), VIRTIOFS);
  await host.serve(
    `env NODE_OPTIONS=--require=./virtiofs.cjs ${SYNOD} server --my-addr ${client} --my-paxos ${peer} --replica ${peer} --data-dir data`,
  );
  await host.run(`${SYNOD} put city Paris; touch filled`);
  match(await host.repeat(`! ${SYNOD} put city Rome 2>&1`), /has 32 MiB free/);
});
