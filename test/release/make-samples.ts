/** `npm run release -- samples COMMIT...`: builds each commit, lets its servers and commands write data, and packs that as a sample. */
import assert from "node:assert/strict";
import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { freePorts } from "../support/processes.ts";
import { buildOf, RELEASES } from "../support/release.ts";
import { endAmidWrites, type OldBuild, OldCluster, populate } from "./old-cluster.ts";
import { pack, type Written } from "./sample.ts";

async function writeAlone(build: OldBuild): Promise<Written> {
  const inFolder = (name: string): string => join(build.options.cwd, name);
  const cluster = new OldCluster(build, await freePorts(2));
  await cluster.start(["killed"]);
  const written = await populate(cluster);
  await cluster.command("backup", "backup");
  await cluster.command("snapshot", "save", "snapshot");
  for (const format of ["json", "yaml"]) {
    const text = await cluster.command("export", "--output", format);
    if (text !== undefined) {
      writeFileSync(inFolder(`export.${format}`), text);
    }
  }
  await cluster.end("SIGTERM");
  cpSync(inFolder("killed"), inFolder("stopped"), { recursive: true, filter: (path) => !/\/lock\./.test(path) });
  await cluster.start(["killed"]);
  return { ...written, burst: await endAmidWrites(cluster.caller, () => cluster.end("SIGKILL")) };
}

async function writeCluster(build: OldBuild): Promise<Written> {
  const cluster = new OldCluster(build, await freePorts(6));
  await cluster.start(["cluster-0", "cluster-1", "cluster-2"]);
  return { ...(await populate(cluster)), burst: await endAmidWrites(cluster.caller, () => cluster.end("SIGKILL")) };
}

for (const commit of process.argv.slice(2)) {
  const { program, lack } = await buildOf(commit);
  assert.ok(program !== undefined, lack);
  const home = mkdtempSync(join(tmpdir(), "synod-sample-"));
  const build = { program, options: { cwd: join(home, "files"), env: { HOME: home } } };
  mkdirSync(build.options.cwd);
  const alone = await writeAlone(build);
  const cluster = RELEASES.some((release) => release === commit) ? { cluster: await writeCluster(build) } : {};
  const format = Number(/format (\d+)/.exec(readFileSync(join(build.options.cwd, "stopped/synod-format"), "utf8"))?.[1]);
  pack(commit, { format, alone, ...cluster }, build.options.cwd);
  const made = readdirSync(build.options.cwd).join(" ");
  rmSync(home, { recursive: true });
  console.log(`${commit}: format ${format}, ${alone.writes.length} writes, ${alone.leases.length} leases; ${made}`);
}
