/** The table of etcd's flags against the help of the installed etcd, and against its page in docs/. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { ETCD_FLAGS, spellingsOf } from "./flags.ts";

const help = spawnSync("etcd", ["--help"], { encoding: "utf8" });
const page = readFileSync(new URL("../../../../../docs/etcd/flags.md", import.meta.url), "utf8");

test("every flag of etcd --help is in the table", { skip: help.error && "etcd is not installed (Debian: etcd-server)" }, () => {
  const listed = [...(help.stdout + help.stderr).matchAll(/^\s+--([\w-]+) ?(.*)/gm)];
  assert.ok(listed.length > 70, `${listed.length} flags found`);
  for (const [, name = "", usual = ""] of listed) {
    const flag = ETCD_FLAGS.find((one) => spellingsOf(one).includes(name));
    assert.ok(flag !== undefined, name);
    assert.ok(usual === "" || flag.isSwitch === /^'(true|false)'/.test(usual), `whether ${name} is a switch`);
  }
});

for (const [heading, kinds] of Object.entries({ Translated: ["mapped", "combined"], Refused: ["refused"], Ignored: ["ignored"] })) {
  test(`the section ${heading} of the page lists exactly those flags`, () => {
    const section = page.split("\n## ").find((text) => text.startsWith(heading)) ?? "";
    const patterns = [...section.matchAll(/`--([\w*-]+)`/g)].map(([, name = ""]) => new RegExp(`^${name.replace("*", ".*")}$`));
    const names = ETCD_FLAGS.filter(({ rule }) => kinds.includes(rule.kind)).map(({ name }) => name);
    const missing = names.filter((name) => !patterns.some((pattern) => pattern.test(name)));
    const extra = patterns.filter((pattern) => !names.some((name) => pattern.test(name)));
    assert.deepEqual({ missing, extra }, { missing: [], extra: [] });
  });
}

test("the page names the settings that a flag becomes", () => {
  for (const { name, rule } of ETCD_FLAGS) {
    for (const setting of rule.kind === "mapped" ? rule.settings : []) {
      assert.match(page, new RegExp(`\`--${name}\`[^|]*\\|[^|]*\`${setting}\``));
    }
  }
});
