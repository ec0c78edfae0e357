/** The commands for backups with pipes and packed files, and what they leave after Ctrl-C. */
import assert from "node:assert/strict";
import { mkdirSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { prepare, restoreDataDirectory } from "../../../src/main/files/offline.ts";
import { withCluster } from "../../support/cluster.ts";
import { ending, runProgram, SYNOD, spawnSynod } from "../../support/processes.ts";
import { until } from "../../support/wait.ts";

/** Ctrl-C as soon as `bytes` are written. */
function interruptedAt(bytes: number) {
  const controller = new AbortController();
  return {
    catchSignals: () => controller.signal,
    onWritten: (written: number) => written > bytes && controller.abort(new Error("interrupted")),
  };
}

test("backups through pipes, packed, and interrupted", async (t) => {
  await withCluster({ size: 1 }, async (cluster) => {
    const server = cluster.server(0);
    const cwd = join(cluster.folder, "work");
    mkdirSync(cwd);
    const env = { ETCDCTL_ENDPOINTS: server.clientAddress };
    const shell = (line: string) => runProgram("bash", ["-o", "pipefail", "-ec", `synod() { "$0" "$@"; }; ${line}`, SYNOD], { cwd, env });
    const output = async (line: string): Promise<string> => {
      const { status, stdout, stderr } = await shell(line);
      assert.equal(status, 0, stderr);
      return stdout;
    };
    const client = cluster.client();
    await client.put("city", "x".repeat(200_000));
    await client.put("city", "y".repeat(100_000));
    const facts = /\n {2}1 key, 100004 bytes of data, 200100 bytes of history, 1 lease, 0 users, /;

    await cluster.step(t, "both formats go to a pipe, and come back from one", async () => {
      await output("synod lease grant 3600; synod backup - | gzip > own.gz; synod snapshot save - | gzip > etcd.gz");
      assert.deepEqual(readdirSync(cwd).sort(), ["etcd.gz", "own.gz"]);
      assert.match(await output("synod backup --verify own.gz"), facts);
      assert.match(await output("synod backup --verify <(gzip -dc etcd.gz)"), facts);
      assert.match(await output("mkfifo fifo; synod backup fifo & synod backup --verify fifo; wait $!"), facts);
      assert.match(await output("cat etcd.gz | synod snapshot status -"), /^\w+, 3, 1, /);
      assert.match(await output("synod snapshot status etcd.gz -w json"), /,"version":""}\n/);
      assert.match(await output("gzip -dc etcd.gz | synod snapshot restore /dev/stdin --data-dir a"), /revision 3, 1 key\./);
      assert.match(await output("synod restore - --to b --address 127.0.0.1:1 < own.gz"), /revision 3, 1 key\./);
    });

    await cluster.step(t, "hashkv gives both formats the hash of the server", async () => {
      const hashAt = async (flags: string): Promise<string> => (await output(`synod endpoint hashkv ${flags}`)).split(/, |\n/)[1] ?? "";
      const [newest, earlier] = [await hashAt(""), await hashAt("--rev 2")];
      assert.equal(await output("synod hashkv own.gz; synod hashkv etcd.gz"), `${newest}, 3, -1\n`.repeat(2));
      assert.equal(await output("synod hashkv etcd.gz --rev 2 -w json"), `{"hash":${earlier},"hashRevision":2,"compactRevision":-1}\n`);
      assert.match(await output("! synod hashkv own.gz --rev 4 2>&1"), /future revision\ntry: --rev with a revision from 1 to 3\n/);
      await output("synod snapshot restore own.gz --data-dir compacted --bump-revision 10 --mark-compacted");
      const refused = await output("! synod hashkv compacted/member/snapshot-*.snap --rev 2 2>&1");
      assert.match(refused, /compacted\ntry: --rev with a revision from 13 to 13\n/);
    });

    await cluster.step(t, "mistakes are named", async () => {
      for (const [line, status, text] of [
        ["true | synod snapshot status -", 1, /stdin: it holds no data.*\ntry: Check the command that writes/],
        ["head -c 200 own.gz | synod backup --verify -", 74, /damaged: it cannot be unpacked/],
        ["tar -czf all.tgz own.gz; synod snapshot restore all.tgz --data-dir c", 1, /a tar archive.*\ntry: tar -xf \S+all\.tgz\n/],
        ["TMPDIR=$PWD/none synod backup --verify own.gz", 1, /needs a temporary file.*\ntry: Set TMPDIR/],
        [
          "synod snapshot restore own.gz --name A --initial-cluster a=http://localhost:2380,b=http://localhost:2381",
          128,
          /'A' is not in.*\n.* a, b\n/,
        ],
        ["mkdir d; touch d/synod-unfinished; synod snapshot restore own.gz --data-dir d", 1, /was interrupted.*\n.*remove the directory/],
      ] as const) {
        const result = await shell(line);
        assert.match(result.stderr, text);
        assert.equal(result.status, status, line);
      }
    });

    await cluster.step(t, "after Ctrl-C nothing is left", async () => {
      const out = join(cluster.folder, "out");
      mkdirSync(out);
      const [path, to, address] = [join(cwd, "own.gz"), join(out, "new", "data"), server.paxosAddress];
      const request = { file: path, directory: to, address, revisions: 0 };
      await assert.rejects(restoreDataDirectory(request, interruptedAt(1000)), /^Error: interrupted$/);
      await output(`cp -r ${server.dataDir} stopped`);
      const recovery = await prepare([join(cwd, "stopped")], to, address, interruptedAt(1000));
      await assert.rejects(recovery.carryOut(), /^Error: interrupted$/);
      await recovery.release();

      server.signal("SIGSTOP");
      for (const command of [["backup"], ["snapshot", "save"]]) {
        const saving = spawnSynod([...command, join(out, "db"), "--dial-timeout", "10m", "--command-timeout", "10m"], { env });
        await until("the temporary file", () => readdirSync(out).length > 0 || null);
        saving.kill("SIGINT");
        assert.deepEqual(await ending(saving), { status: 5, signal: null });
        assert.deepEqual(readdirSync(out), []);
      }
      server.signal("SIGCONT");
    });
  });
});
