/**
 * The tables of docs/reference/metrics.md and docs/reference/log-codes.md are made from the program. To write them anew, run this file with
 * `--rewrite`.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { metricsText } from "../../../src/archive/record/metrics.ts";
import { newStatus } from "../../../src/archive/record/status.ts";
import { LOG_CODES, ROUTINE_LOG_CODES } from "../../../src/base/log-codes.ts";
import { startServer } from "../../../src/main/embedded/index.ts";
import { mirrorMetrics, newMirrorStatus } from "../../../src/mirror/status.ts";
import { askHttp } from "../../support/http-ask.ts";
import { tableOf, writeFigures } from "../../support/page.ts";
import { readTexts } from "./texts.ts";

const REMEDY = "run: node test/release/house/reference-pages.test.ts --rewrite";
const LACKS_FILE_METRICS = process.platform !== "linux" && "only Linux has the metrics of open files";
const texts = readTexts();

function checkTable(page: string, name: string, table: string): void {
  if (process.argv.includes("--rewrite")) {
    writeFigures(page, name, table);
    return;
  }
  const text = texts.find(({ path }) => path === `docs/${page}.md`)?.text;
  assert.equal(text?.split(`<!-- ${name} -->`)[1]?.split("<!-- end -->")[0]?.trim(), table, REMEDY);
}

/** A row for each metric of a scrape: its name and help. */
function rowsOf(scrape: string): ReadonlyArray<readonly [string, string]> {
  const metrics = [...scrape.matchAll(/^# HELP (\S+) (.*)\n# TYPE \1 \S+$/gm)];
  assert.equal(metrics.length, scrape.match(/^# TYPE /gm)?.length, "every metric has its help");
  return metrics.map(([, name, help = ""]) => [`\`${name}\``, help]);
}

/** A paragraph of names, wrapped at 120 columns. */
function listOf(names: readonly string[]): string {
  return `${names.join(", ")}.`.replace(/(.{1,120})(?: |$)/g, "$1\n").trim();
}

test("the page on metrics has those that a server, an archiver and a mirror serve", { skip: LACKS_FILE_METRICS }, async () => {
  await using server = await startServer({ inMemory: true, metricsDetail: "extensive" });
  const served = rowsOf((await askHttp(server.endpoint, "/metrics", "", { method: "GET" })).text);
  const isOwn = ([name]: readonly [string, string]): boolean => name.startsWith("`synod_");
  const tables = {
    synod: served.filter(isOwn),
    archiver: rowsOf(metricsText({ ...newStatus(), timeline: 1, keepMs: 0 })),
    mirror: rowsOf(mirrorMetrics({ ...newMirrorStatus(), revision: 1, inStepMs: 0, shortestLeaseSeconds: 1 }, 0)),
  };
  for (const [name, rows] of Object.entries(tables)) {
    checkTable("reference/metrics", name, tableOf(["Metric", "Meaning"], rows));
  }
  checkTable("reference/metrics", "etcd", listOf(served.filter((row) => !isOwn(row)).map(([name]) => name)));
});

test("the page on log codes is up to date", () => {
  const rows = Object.entries(LOG_CODES).map(([code, text]) => [`\`${code}\``, text]);
  checkTable("reference/log-codes", "codes", tableOf(["Code", "Meaning"], rows));
  checkTable("reference/log-codes", "routine", listOf(ROUTINE_LOG_CODES.map((code) => `\`${code}\``)));
});

// The compiler checks the reverse: no other code can be logged.
test("each log code is still named by a server's source", () => {
  const sources = texts.filter(
    ({ path }) => /^src\/(api|core\/(links|server)|main|paxos)\/.*\.ts$/.test(path) && !/\.test\.ts$|\/testing\//.test(path),
  );
  assert.deepEqual(
    [...ROUTINE_LOG_CODES, ...Object.keys(LOG_CODES)].filter((code) => !sources.some(({ text }) => text.includes(`"${code}"`))),
    [],
  );
});
