/** Archives of each format and release open whole: every revision is read back, and the commands take one all the way to a new cluster. */
import assert from "node:assert/strict";
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, describe, test } from "node:test";
import { openBucket } from "../../src/archive/bucket/open.ts";
import { decryptWith } from "../../src/archive/format/encryption.ts";
import { FORMAT } from "../../src/archive/format/object.ts";
import { resolvePoint } from "../../src/archive/read/point.ts";
import { openArchive } from "../../src/archive/read/reader.ts";
import { readState } from "../../src/archive/read/state.ts";
import { Caller } from "../../src/client/calls/caller.ts";
import { Lease } from "../../src/client/wire/etcd.ts";
import { startServer } from "../../src/main/embedded/index.ts";
import { freePorts, synod } from "../support/processes.ts";
import { RELEASES } from "../support/release.ts";
import { type ArchiveSample, archiveSamplePath, bytesOf, checkQuotas, checkUsers, pairsAt, textOf, unpackFile } from "./sample.ts";

const OF_FORMATS = Array.from({ length: FORMAT }, (_, at) => `format-${at + 1}`);
/** Earlier releases wrote no archives. */
const OF_RELEASES = RELEASES.slice(RELEASES.indexOf("dc01e650"));
/** A build of format 1 whose bases hold quotas. */
const WITH_QUOTAS = "1f3e7fb2";

for (const sample of [...OF_FORMATS, ...OF_RELEASES, WITH_QUOTAS]) {
  describe(`an archive of ${sample}`, () => {
    const cwd = mkdtempSync(join(tmpdir(), "synod-test-"));
    after(() => rmSync(cwd, { recursive: true, force: true }));
    const { states, leases, hasQuotas } = unpackFile<ArchiveSample>(archiveSamplePath(sample), cwd);
    const newest = states.at(-1) ?? assert.fail();
    const command = async (line: string, expected = 0): Promise<string> => {
      const { status, stdout, stderr } = await synod(line.split(" "), { cwd });
      assert.equal(status, expected, stderr);
      return expected === 0 ? stdout : stdout + stderr;
    };

    for (const name of ["plain", "encrypted"]) {
      test(`restores each revision, ${name}`, async () => {
        const decrypt = await decryptWith([join(cwd, "identity")]);
        const archive = await openArchive(await openBucket(join(cwd, name)), { decrypt, warn: assert.fail });
        for (const { revision, pairs } of states) {
          const store = await readState(archive, await resolvePoint(archive, { revision }));
          const found = pairs.map(({ key }) => store.get(bytesOf(key)) ?? assert.fail(`revision ${revision} lacks ${key}`));
          const read = found.map((pair) => ({ ...pair, key: textOf(pair.key), value: textOf(pair.value), lease: String(pair.lease) }));
          assert.deepEqual([read, store.stats().keys], [pairs, pairs.length]);
        }
      });
    }

    test("is verified, with its key and without", async () => {
      assert.match(await command("archive verify encrypted"), /: whole\..*\nIt is encrypted/);
      const { isWhole, rebuiltBases } = JSON.parse(await command("archive verify encrypted --identity identity -w json"));
      assert.ok(isWhole && rebuiltBases > 0);
    });

    test("is listed, and is stale by now", async () => {
      const [first, last] = [states[0]?.revision, newest.revision];
      const spans = new RegExp(`  ${first} to ${last}  .*\nThe archive (stores no --keep|keeps).*\nThe newest revision is ${last}`);
      assert.match(await command("archive list encrypted --stale-after forever"), spans);
      assert.match(await command("archive list encrypted --stale-after 1s -w json", 5), /"isStale":true/);
    });

    test("shows its changes", async () => {
      const lines = (await command("archive changes plain late/")).replace(/ +\(.*earlier\)/g, "").split("\n");
      assert.deepEqual(
        lines.slice(1, -1).map((line) => line.trim().split(/ +/).slice(2).join(" ")),
        ["1 - late/\\x00\\xff\\x1b[2J", "1 - late/brief", "3 - late/jobs/*", "- 1 late/brief", "- 3 late/jobs/*"],
      );
      const large = (await command("archive changes plain late/ --min-keys 3 -w json")).trim().split("\n");
      assert.deepEqual(
        large.map((line) => JSON.parse(line).revision),
        [newest.revision - 2, newest.revision],
      );
    });

    test("gives a private file that replaces none, and from it a cluster with keys, leases and users", async () => {
      const address = `127.0.0.1:${(await freePorts(1))[0]}`;
      assert.match(await command("archive extract encrypted s.db", 128), /is encrypted\ntry: --identity/);
      assert.match(await command("archive extract encrypted s.db --identity identity"), new RegExp(`^Revision ${newest.revision} `));
      const file = readFileSync(join(cwd, "s.db"));
      assert.match(await command(`archive extract plain s.db --rev ${states[0]?.revision}`, 1), /s\.db exists/);
      assert.deepEqual([readFileSync(join(cwd, "s.db")), statSync(join(cwd, "s.db")).mode & 0o777], [file, 0o600]);
      assert.deepEqual(readdirSync(cwd).sort(), ["encrypted", "identity", "plain", "s.db"]);
      await command(`restore s.db --to restored --address ${address}`);
      const server = await startServer({ dataDir: join(cwd, "restored"), myPaxos: address });
      const caller = new Caller(server.endpoint, { timeoutMs: 60_000 });
      try {
        assert.deepEqual(await pairsAt(caller), newest.pairs);
        for (const { id, ttl } of leases) {
          const { grantedTtl, keys } = await caller.read(Lease.timeToLive, { id: BigInt(id), keys: true });
          assert.deepEqual([grantedTtl, keys.length], [ttl, 1]);
        }
        await checkUsers(caller.endpoint);
        if (hasQuotas === true) {
          await checkQuotas(caller, newest.pairs);
        }
      } finally {
        await caller.close();
        await server.stop();
      }
    });
  });
}
