/** The table of docs/reference/settings.md is made from the table of settings. To write it anew, run this file with `--rewrite`. */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { test } from "node:test";
import { formatBytes, formatDuration } from "../../base/quantities.js";
import { type Setting, settingsBySubject } from "./settings.js";

const PAGE = new URL("../../../../docs/reference/settings.md", import.meta.url);
const HEAD = "| Setting | Default | Values | Meaning |\n|---|---|---|---|\n";

function amount({ kind }: Setting, value: number): string {
  if (value === 0 || (kind !== "bytes" && kind !== "duration")) {
    return value.toLocaleString("en");
  }
  return kind === "bytes" ? formatBytes(value) : formatDuration(value).replace(/ m$/, " min");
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

test("the page on settings is up to date", () => {
  const page = readFileSync(PAGE, "utf8");
  const tables = settingsBySubject().map(({ title, settings }) => `## ${title}\n${HEAD}${settings.map(rowOf).join("")}\n`);
  const marked = /(?<=<!-- Generated [^\n]* -->\n\n).*(?=<!-- end -->)/s;
  assert.match(page, marked, "the page has its marks");
  const fresh = page.replace(marked, () => tables.join(""));
  if (process.argv.includes("--rewrite")) {
    writeFileSync(PAGE, fresh);
  } else {
    assert.equal(page, fresh, "run: node dist/src/main/settings/settings-page.test.js --rewrite");
  }
});
