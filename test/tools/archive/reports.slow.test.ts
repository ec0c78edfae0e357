/** What each command that reads an archive says of a downtime of the archiver, and of a gap. One real server, and the real archiver. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { generateIdentity, identityToRecipient } from "age-encryption";
import { ArchiverProcess } from "../../support/archiver.ts";
import { synod } from "../../support/processes.ts";
import { withServers } from "../../support/stores.ts";
import { pause } from "../../support/wait.ts";

/** More than the doubt of a running archiver. */
const DOWN_MS = 3100;

test("no command passes over a downtime or a gap in silence", (t) =>
  withServers("Synod", {}, async (servers) => {
    const [url, endpoints] = [join(servers.cluster.folder, "archive"), `--endpoints=${servers.endpoint(0)}`];
    const archiver = await ArchiverProcess.create([url, endpoints, "--every=100ms"]);
    t.after(() => archiver.end("SIGKILL"));
    const record = async (...flags: readonly string[]): Promise<void> => {
      await archiver.start(...flags).caughtUp();
      assert.equal(await archiver.end("SIGTERM"), 0, archiver.log);
    };
    const put = (key: string) => servers.ask<{ header: { revision: string } }>(0, "kv/put", { key: btoa(key) });
    const remove = (key: string) => servers.ask(0, "kv/deleterange", { key: btoa(key), range_end: btoa(`${key}\xff`) });
    const run = async (status: number, command: string, ...args: readonly string[]): Promise<string> => {
      const result = await synod(["archive", command, url, ...args]);
      assert.equal(result.status, status, result.stdout + result.stderr);
      return result.stdout + result.stderr;
    };
    const now = (): string => new Date().toISOString();

    await put("app/old");
    await put("other/old");
    await record();
    await put("app/good");
    const soon = now();
    await pause(DOWN_MS);
    const late = now();
    await remove("app/old");
    await archiver.start().caughtUp();
    const running = now();
    await archiver.caughtUp();
    await remove("other/old");
    assert.equal(await archiver.end("SIGTERM"), 0, archiver.log);

    await t.test("revert refuses a time at which the archiver was down, if its prefix was written then", async () => {
      for (const time of [soon, late]) {
        assert.match(await run(128, "revert", "app/", `--at=${time}`, "--yes", endpoints), /kept up at that time.*\ntry: --rev 3 /);
      }
      assert.match(await run(0, "revert", "other/", `--at=${late}`, "--dry-run", endpoints), /1 key to restore/);
      assert.match(await run(0, "revert", "--all", `--at=${running}`, "--dry-run", endpoints), /Dry run: 1 key would change/);
    });

    await t.test("list, extract and changes tell of the downtime", async () => {
      assert.match(await run(0, "list"), /^No archiver is known to have run from \S+ to \S+, /m);
      const [{ from, to }] = JSON.parse(await run(0, "list", "-w", "json")).timelines[0].spans[0].downtimes;
      assert.ok(from <= soon && late <= to);
      assert.match(await run(0, "extract", `${url}.db`, `--at=${late}`), /may lack those of the \S+ s before/);
      assert.match(await run(0, "changes", "app/good"), /app\/good {2}\(up to \S+ s earlier\)\n.*The archive ends at revision 6,/s);
    });

    await remove("app/");
    await put("lost");
    await servers.ask(0, "kv/compaction", { revision: (await put("after")).header.revision });
    const inGap = now();
    await record();

    await t.test("changes, verify, list, extract and revert tell of the gap", async () => {
      const gap = /The archive has a gap from \S+ to \S+, between revision 6 and timeline 000002/;
      assert.match(await run(6, "changes", "app/", `--since=${running}`), gap);
      assert.match(await run(0, "changes", "app/"), gap);
      assert.doesNotMatch(await run(0, "changes", "none/", `--until=${running}`), /gap|ends/);
      assert.match(await run(0, "changes", "--since=1h ago", `--until=${running}`), /The archive begins at /);
      assert.match(await run(0, "verify"), gap);
      assert.match(await run(0, "list"), /\(gap of /);
      assert.match(await run(6, "extract", `${url}.gap.db`, `--at=${inGap}`), /in a gap/);
      assert.match(await run(6, "revert", "app/", `--at=${inGap}`, "--yes", endpoints), /in a gap/);
    });

    await t.test("a new timeline that goes on from the same revision leaves no gap", async () => {
      await record(`--recipient=${await identityToRecipient(await generateIdentity())}`);
      const output = await run(0, "verify");
      assert.equal(output.match(/has a gap/g)?.length, 1, output);
      assert.match(await run(0, "list"), /^000003/m);
    });
  }));
