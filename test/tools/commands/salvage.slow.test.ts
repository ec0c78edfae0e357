/** One bad block in the log of a lone server. The advice of each refusal leads to the next step, and the earlier writes come back. */
import { equal, match } from "node:assert/strict";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { Desk } from "../advice/desk.ts";
import { blockWith } from "../drills/pages.ts";

const etcd = (dataDir: string): string => `etcd --data-dir ${dataDir} --listen-client-urls http://$C1 --listen-peer-urls http://$P1`;
const SALVAGE = `${blockWith("recovery", "--salvage").replace("/var/lib/synod/data", "old").replace("10.0.0.1:9000", "$P1")} --yes`;

test("recover --salvage brings back the writes before a zeroed block, and warns of a right that was revoked later", async () => {
  await using desk = await Desk.create();
  desk.start(`env ETCD_ROOT_PASSWORD=pw ${etcd("old")}`);
  const root = "etcdctl --user root:pw";
  await desk.shows(`${root} put before kept`, /^OK/);
  await desk.run(`${root} put hit THE-LOST-VALUE; ${root} put after lost`);
  await desk.stopAll();
  for (const path of readdirSync(join(desk.cwd, "old/member"))
    .filter((name) => name.startsWith("wal-"))
    .map((name) => join(desk.cwd, "old/member", name))) {
    const bytes = readFileSync(path);
    const at = bytes.indexOf("THE-LOST-VALUE");
    writeFileSync(path, at < 0 ? bytes : bytes.fill(0, at - (at % 4096), at - (at % 4096) + 4096));
  }

  match(await desk.fails(etcd("old")), /damaged at byte.*synod recover --salvage` on their directories, this one included/s);
  match(await desk.fails(SALVAGE.replace("--salvage", "")), /damaged at byte.*synod recover --salvage/s);
  const report = await desk.run(SALVAGE);
  match(report, /DAMAGED: .*MAY BE LOST: .* has 1 key, at revision 2.*Authentication is enabled .* revoked later return/s);
  desk.start(etcd("saved"));
  await desk.shows(`${root} get --prefix ""`, /^before\nkept\n$/);
  equal((await desk.fails("etcdctl get before")).includes("kept"), false);
  await desk.run(`${root} put again works`);
});
