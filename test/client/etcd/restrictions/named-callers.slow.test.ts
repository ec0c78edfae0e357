/**
 * Starts Synod with each row of table.ts, and lets the callers that the row names try. The servers run in this process, which is quick
 * enough for the gate, and lets planted bugs reach them. restrictions.slow.test.ts compares all other callers with etcd.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { present } from "../../../../src/base/assert.ts";
import { SILENT_LOGGER as log } from "../../../../src/core/server/terms/logger.ts";
import { MemoryFileSystem } from "../../../../src/main/adapters/memory-file-system.ts";
import { NodeRandom } from "../../../../src/main/adapters/node-random.ts";
import { assemble } from "../../../../src/main/assemble.ts";
import { openDisk } from "../../../../src/main/directory/disk.ts";
import { resolve } from "../../../../src/main/settings/sources/testing/resolve.ts";
import { StartupPort } from "../../../../src/main/startup-port.ts";
import { Credentials } from "../../../../src/main/tls/credentials.ts";
import { provideSelfSigned } from "../../../../src/main/tls/self-signed.ts";
import { findCommand, parseWords } from "../../../../src/tools/frame/parse.ts";
import { SYNOD } from "../../../../src/tools/programs/program.ts";
import { freePorts, SECRET } from "../../../support/processes.ts";
import { until } from "../../../support/wait.ts";
import { file, getsIn, isAlive } from "./callers.ts";
import { argumentsOf, ROWS, type Row } from "./table.ts";

const ADDRESSES = ["A", "B", "C", "P"];

async function prepare(row: Row) {
  const ports = await freePorts(ADDRESSES.length);
  const portOf = (name: string): number => present(ports[ADDRESSES.indexOf(name)], "the address has a port");
  const { target, path, words } = findCommand(SYNOD, ["server", ...argumentsOf(row, portOf, file("etcd.json"))]);
  const env = { SYNOD_SECRET: SECRET, SYNOD_DATA_DIR: file("data"), SYNOD_FOUNDING_WAIT_MS: "0" };
  const { config } = resolve({ flags: parseWords({ ...target, path }, words).flags, env });
  await provideSelfSigned(config, log);
  return { portOf, config, credentials: new Credentials({ config, random: new NodeRandom(), log }) };
}

for (const [title, row] of Object.entries(ROWS)) {
  test(`Synod admits and refuses the callers of the row: ${title}`, async (t) => {
    const { portOf, config, credentials } = await prepare(row);
    const server = await assemble({ config, log, credentials, disk: await openDisk(config, new MemoryFileSystem()), isLocal: true });
    t.after(() => {
      server.stop();
      return server.closed;
    });
    server.elect();
    await server.awaitCoordinator();
    const passes = (attempt: string): Promise<boolean> => {
      const [address = "", who = "", way = ""] = attempt.split(" ");
      return getsIn(portOf(address), who, way);
    };
    await until(row.admits, async () => (await passes(row.admits)) || null);
    for (const attempt of row.refuses) {
      assert.equal(await passes(attempt), false, attempt);
    }
  });
}

test("a server that is still starting asks for certificates too", async (t) => {
  const { portOf, config, credentials } = await prepare(present(ROWS["addresses for metrics"], "the row is there"));
  const startup = new StartupPort();
  t.after(() => startup.close());
  startup.open(config, credentials);
  for (const port of ["A", "C"].map(portOf)) {
    await until("the probe", async () => (await isAlive(port, "good")) || null);
    assert.deepEqual([await isAlive(port, "plain"), await isAlive(port, "foreign")], [false, false]);
  }
});
