// Only in a full run.
/** A proxy gives one chosen call of a command to a frozen server, and all others to a healthy one. Real proxies do that by chance. */
import { equal, match } from "node:assert/strict";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import type { Client } from "../../../src/client/index.ts";
import { ArchiverProcess } from "../../support/archiver.ts";
import { spawnSynod } from "../../support/processes.ts";
import { Running } from "../../support/running.ts";
import { type Kind, lacks, withServers } from "../../support/stores.ts";
import { CallProxy } from "../library/faults/call-proxy.ts";
import { eventually, patient } from "../library/faults/cast.ts";

const start = (words: string, endpoint: string) =>
  new Running(spawnSynod([...words.split(" "), `--endpoints=${endpoint}`, "--command-timeout=3s"]));

function scene(title: string, kind: Kind, body: (proxy: CallProxy, direct: Client, folder: string) => Promise<void>): void {
  test(title, { skip: lacks(kind), timeout: 120_000 }, () =>
    withServers(kind, {}, async (servers) => {
      using proxy = await CallProxy.to(servers.endpoint(0));
      await using direct = patient(servers.endpoints);
      await body(proxy, direct, servers.cluster.folder);
    }),
  );
}

for (const words of ["lock job --ttl=60", "elect job me"]) {
  scene(`${words} reads its key again`, "Synod", async (proxy) => {
    const held = proxy.holdNext("Range");
    using running = start(words, proxy.endpoint);
    await held;
    await running.prints(/^job\//m);
    equal(await running.status("SIGINT"), 0);
  });
}

const mirrorTo = (proxy: CallProxy) => start(`make-mirror ${proxy.endpoint} --prefix=from/ --dest-prefix=to/`, proxy.address);

scene("make-mirror writes again, and its first write cannot undo a later one", "Synod", async (proxy, direct) => {
  await direct.put("from/k", "first");
  const held = proxy.holdNext("Txn");
  using mirror = mirrorTo(proxy);
  const deliverLate = await held;
  await direct.put("from/k", "second");
  await eventually("the copy", async () => mirror.child.exitCode !== null || (await direct.get("to/k")) === "second");
  await deliverLate();
  equal(await direct.get("to/k"), "second", mirror.output);
});

scene("make-mirror ends at etcd, where nothing would shut its first write out", "etcd", async (proxy, direct) => {
  await direct.put("from/k", "first");
  void proxy.holdNext("Txn");
  using mirror = mirrorTo(proxy);
  equal(await mirror.status(), 1);
  equal(await direct.get("to/k"), undefined);
});

scene("top says that its watch is behind, and replaces it", "etcd", async (proxy, direct) => {
  const held = proxy.holdNext("Watch");
  using top = start("top", proxy.endpoint);
  await held;
  await direct.put("counted/k", "");
  await top.prints(/is behind the writes.*counted\//s);
});

scene("archive revert replaces its watch", "Synod", async (proxy, direct, folder) => {
  const archive = join(folder, "archive");
  const revision = await direct.put("app/k", "good");
  const archiver = (await ArchiverProcess.create([archive, "--every=1s", `--endpoints=${proxy.address}`])).start();
  await archiver.caughtUp().finally(() => archiver.end("SIGTERM"));
  await direct.delete("app/k");
  const held = proxy.holdNext("Watch");
  using revert = start(`archive revert ${archive} app/ --rev=${revision} --yes`, proxy.endpoint);
  equal(await revert.status(), 0, revert.output);
  await held;
  equal(await direct.get("app/k"), "good");
});

scene("snapshot save fails, and leaves no file", "Synod", async (proxy, _, folder) => {
  void proxy.holdNext("Snapshot");
  using save = start(`snapshot save ${join(folder, "copy.db")}`, proxy.endpoint);
  equal(await save.status(), 1);
  match(save.output, /sent nothing/);
  equal(existsSync(join(folder, "copy.db")), false);
});
