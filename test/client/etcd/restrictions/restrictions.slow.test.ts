// Only in a full run.
/** Starts both stores with each row of table.ts, and lets the same callers try every address. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { ETCD_FLAGS } from "../../../../src/main/settings/sources/etcd/flags.ts";
import { etcdWithAllChecks, isRecent } from "../../../support/etcd.ts";
import type { Host } from "../../../support/host.ts";
import { ROOT } from "../../../support/processes.ts";
import { until } from "../../../support/wait.ts";
import { LACKS_ETCD_35, play, type StoreName } from "../runbooks/play.ts";
import { admittedAt, showsConsole } from "./callers.ts";
import { argumentsOf, OTHER_FLAGS, ROWS, type Row } from "./table.ts";

const skip = LACKS_ETCD_35;
const portOf = ({ env }: Host, name: string): number => Number(env[name === "P" ? "P0" : `C${"ABC".indexOf(name)}`]);

function commandOf(host: Host, row: Row): string {
  return `etcd '${argumentsOf(row, (name) => portOf(host, name), host.path("etcd.json")).join("' '")}'`;
}

async function admittedBy(store: StoreName, row: Row): Promise<readonly string[]> {
  const admitted: string[] = [];
  await play(store, async (host) => {
    await host.serve(commandOf(host, row));
    await until(row.admits, async () => (await admittedAt(portOf(host, row.admits.charAt(0)))).includes(row.admits.slice(2)) || null);
    for (const [, scheme, name = ""] of JSON.stringify(row.settings).matchAll(/(https?):\/\/([ABC])/g)) {
      const found = await admittedAt(portOf(host, name));
      // Synod takes TLS at a plain address too. That must give nobody more than plain text does.
      const isAsPlain = (one: string): boolean => !/^(plain|named) /.test(one) && found.includes(one.replace(/^\w+/, "plain"));
      admitted.push(...found.filter((one) => scheme === "https" || !isAsPlain(one)).map((one) => `${name} ${one}`));
      if (store === "Synod") {
        assert.equal(await showsConsole(portOf(host, name)), found.includes("plain json"), "the console goes with the JSON API");
      }
    }
  });
  return admitted;
}

for (const [title, row] of Object.entries(ROWS)) {
  test(`both stores admit the same callers: ${title}`, { skip }, async () => {
    const [ours, theirs] = await Promise.all([admittedBy("Synod", row), admittedBy("etcd", row)]);
    assert.deepEqual(ours, theirs);
    assert.deepEqual([ours.includes(row.admits), row.refuses.filter((one) => ours.includes(one))], [true, []]);
  });
}

/** etcd's help is written by hand, and lacks some flags. Where Go has built the pinned etcd, its source is at hand. */
function flagsInSource(): readonly string[] {
  const words = ["-C", join(ROOT, "test/support/peer"), "list", "-m", "-f", "{{.Dir}}", "go.etcd.io/etcd/server/v3"];
  const folder = spawnSync("go", words, { encoding: "utf8" }).stdout?.trim();
  const source = folder ? ["embed", "etcdmain"].map((part) => readFileSync(join(folder, part, "config.go"), "utf8")).join() : "";
  return [...source.matchAll(/\bfs\.\w*Var\(\s*(?:[^"(\n]+|[^"(\n]+\([^\n]*?\)),\s*"([\w-]+)",/g)].map(([, name = ""]) => name);
}

test("the table classes every flag of etcd, and Synod knows each", { skip }, () => {
  const { program = "", version = "" } = etcdWithAllChecks() ?? {};
  const help = spawnSync(program, ["--help"], { encoding: "utf8" }).stdout.match(/(?<=^\s+--)[\w-]+/gm) ?? [];
  assert.ok(help.length > 70);
  const flags = [...help, ...(isRecent(version) ? flagsInSource() : [])].map((name) => name.replace(/^experimental-/, ""));
  const classed = [
    ...Object.values(ROWS).flatMap(({ settings }) => Object.keys(settings)),
    ...Object.values(OTHER_FLAGS).join(" ").split(/\s+/),
  ];
  const known = ["version", ...ETCD_FLAGS.map(({ name }) => name)];
  assert.deepEqual(
    flags.filter((name) => !classed.includes(name) || !known.includes(name)),
    [],
  );
});

test("synod console says that --enable-grpc-gateway=false has closed the console", () =>
  play("Synod", async (host) => {
    await host.serve("etcd $N0 --enable-grpc-gateway=false");
    await host.repeat("! synod console --endpoints :$C0 2>&1", /serves no console.*--enable-grpc-gateway/);
  }));
