/** The table of docs/reference/settings.md is made from the table of settings. To write it anew, run this file with `--rewrite`. */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { test } from "node:test";
import { formatBytes, formatDuration, parseDuration } from "../../base/quantities.ts";
import { SETTINGS, type Setting, settingsBySubject } from "./settings.ts";

const PAGE = new URL("../../../docs/reference/settings.md", import.meta.url);
const HEAD = "| Setting | Default | Values | Meaning |\n|---|---|---|---|\n";

function amount({ kind }: Setting, value: number): string {
  if (value === 0 || (kind !== "bytes" && kind !== "duration")) {
    return value.toLocaleString("en");
  }
  return kind === "bytes" ? formatBytes(value) : formatDuration(value);
}

function rowOf(setting: Setting): string {
  const { name, kind, limit, choices, summary, isRequired } = setting;
  const [usual, values] =
    limit === undefined
      ? [setting.default ?? (isRequired ? "required" : ""), choices?.join(", ") ?? kind]
      : [
          amount(setting, limit.default),
          `${amount(setting, limit.min)} to ${kind === "ratio" ? "below " : ""}${amount(setting, limit.max)}`,
        ];
  return `| \`${name}\` | ${usual} | ${values} | ${summary.replace(/\b[a-z]+(_[a-z]+)+\b/g, "`$&`")} |\n`;
}

/** The settings of the cluster. Those that begin with the same word are written as `word_*`, if that takes in no other. */
function sameOnEveryServer(): string {
  const names = SETTINGS.filter(({ scope }) => scope === "cluster").map(({ name }) => {
    const start = name.replace(/_.*/, "_");
    const family = SETTINGS.filter((other) => start.endsWith("_") && other.name.startsWith(start));
    return family.length > 1 && family.every(({ scope }) => scope === "cluster") ? `\`${start}*\`` : `\`${name}\``;
  });
  return `## The same on every server\n${`${[...new Set(names)].join(", ")}.`.replace(/(.{1,120})(?: |$)/g, "$1\n")}\n`;
}

test("the page on settings is up to date", () => {
  const page = readFileSync(PAGE, "utf8");
  const tables = settingsBySubject().map(({ title, settings }) => `## ${title}\n${HEAD}${settings.map(rowOf).join("")}\n`);
  const marked = /(?<=<!-- Generated [^\n]* -->\n\n).*(?=<!-- end -->)/s;
  assert.match(page, marked, "the page has its marks");
  const fresh = page.replace(marked, () => tables.join("") + sameOnEveryServer());
  if (process.argv.includes("--rewrite")) {
    writeFileSync(PAGE, fresh);
  } else {
    assert.equal(page, fresh, "run: node src/main/settings/settings-page.test.ts --rewrite");
  }
});

test("a setting takes each duration that the page prints for it", () => {
  const durations = SETTINGS.filter(({ kind }) => kind === "duration");
  assert.notEqual(durations.length, 0);
  for (const setting of durations) {
    for (const ms of [setting.limit?.default, setting.limit?.min, setting.limit?.max]) {
      assert.equal(parseDuration(amount(setting, ms ?? Number.NaN), { bareIsMs: true }), ms, setting.name);
    }
  }
});
