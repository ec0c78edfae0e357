/** What install.md promises on Windows. Copy it into a project that has both packages, and run it there. It works on any system. */
import assert from "node:assert/strict";
import { exec } from "node:child_process";
import { existsSync, statSync, writeFileSync } from "node:fs";
import { promisify } from "node:util";
import { startCluster, startServer } from "synod";
import { connect } from "synod-client";

const isWindows = process.platform === "win32";
const cluster = await startCluster(3, { inMemory: true });
const db = connect(cluster.endpoints, { timeoutMs: 30_000 });
const env = { ...process.env, ETCDCTL_ENDPOINTS: cluster.endpoints.join(), XDG_CONFIG_HOME: process.cwd(), VISUAL: "node editor.cjs" };
const synodctl = async (words) => (await promisify(exec)(`npx --no -- synodctl ${words}`, { env })).stdout;

await db.lock("job", () => db.put("city", "Paris"));
assert.equal(await synodctl("get city"), "city\nParis\n");
writeFileSync("editor.cjs", 'require("fs").writeFileSync(process.argv[2], "Rome")');
await synodctl("edit city");
assert.equal(await db.get("city"), "Rome");
assert.match(await synodctl(`lock job -- ${isWindows ? "cmd /c " : ""}npm --version`), /^\d+\./);
await synodctl("snapshot save saved.db");
assert.ok(statSync("saved.db").size > 0);
await synodctl(`context add here --endpoints ${cluster.endpoints[0]}`);
await assert.rejects(synodctl("gte"), /try: npx synodctl get/);
if (isWindows) {
  await assert.rejects(synodctl("lock job -- npm --version"), /cmd \/c/);
  await assert.rejects(startServer({ dataDir: "data" }), /not on Windows/);
  assert.ok(!existsSync("data"));
}
await db.close();
await cluster.stop();
console.log("The client, its commands and servers in memory work.");
