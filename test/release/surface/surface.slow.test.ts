/** Nothing leaves the public surface: the checkout still has every fact of surface.txt, and its protos break no release. Additions pass. */
import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { presentFacts } from "./present.js";
import { protoBreaks } from "./protos.js";
import { lost, readRecord, render } from "./record.js";
import { typeFacts } from "./types.js";

const REMEDY = "Programs written against a release rely on these. Keep them, and deprecate them (CONTRIBUTING.md).";
const ONLY_ON_LINUX = /^metric (process_(open|max)_fds$|os_fd_|process_virtual_)/;

test("every export, type, command, flag, setting, variable, route, method and metric of the releases is still there", async () => {
  const recorded = readRecord().filter(([name]) => process.platform === "linux" || !ONLY_ON_LINUX.test(name));
  assert.ok(recorded.length > 1000, `${recorded.length} facts are recorded`);
  const gone = lost(recorded, await presentFacts());
  assert.ok(gone.length === 0, `${REMEDY}\n${render(gone)}`);
});

test("the protos break no release, but for the one field that CHANGELOG.md names", async () => {
  assert.deepEqual(await protoBreaks(), [
    'proto/admin.proto: Field "1" with name "successor" on message "HandoverRequest" changed option "json_name" from "heir" to "successor".',
    'proto/admin.proto: Field "1" on message "HandoverRequest" changed name from "heir" to "successor".',
  ]);
});

test("a type may grow, and may not shrink", (t) => {
  const folder = mkdtempSync(join(tmpdir(), "synod-test-"));
  t.after(() => rmSync(folder, { recursive: true }));
  const versions = {
    old: 'export declare function get(key: string, options?: { at?: number }): Promise<"a" | "b">;',
    grown: 'export declare function get(id: string | 1, options?: { at?: number; x?: 1 }, y?: 1): Promise<"a" | "b" | "c">;',
    shrunk: 'export declare function get(key: number, options: {}): Promise<"a">;',
  };
  const paths = Object.entries(versions).map(([name, text]) => {
    writeFileSync(join(folder, `${name}.d.ts`), text);
    return [name, join(folder, `${name}.d.ts`)];
  });
  const facts = typeFacts(Object.fromEntries(paths));
  const of = (version: string) =>
    facts.flatMap(([name, value]) => (name.includes(` ${version} `) ? [[name.replace(/.* /, ""), value] as const] : []));
  assert.equal(render(lost(of("old"), of("grown"))), "");
  assert.equal(render(lost(of("old"), of("shrunk"))), 'get()<0>: "b"\nget(0): string\nget(1).at: number | undefined\nget(1): undefined\n');
});
