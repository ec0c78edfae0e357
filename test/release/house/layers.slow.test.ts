// Only in a full run.
/**
 * A forbidden import does not compile. Gives the compiler, in memory, one more file of a layer, which imports what the layer must not see,
 * and expects its refusal; a permitted import must compile.
 */
import assert from "node:assert/strict";
import { join, relative } from "node:path";
import { after, test } from "node:test";
import { createFileSystemLayer } from "typescript/fs";
import { API, formatDiagnostics } from "typescript/sync";
import { root } from "./texts.ts";

const compiler = new API({ cwd: root });
after(() => compiler.close());

/** The compiler's errors for one more file with the text `source` in the folder and under the rules of `layer`. */
function compileIn(layer: string, source: string): string {
  const folder = join(root, "src", layer);
  const probe = join(folder, "probe.ts");
  const config = join(folder, "tsconfig.json");
  using snapshot = compiler.createSnapshot({ openProjects: [config], fileSystem: createFileSystemLayer([[probe, source]]) });
  const { program } = snapshot.getConfiguredProject(config) ?? assert.fail(`${layer} is no project`);
  const errors = [...program.getProgramDiagnostics(), ...program.getSyntacticDiagnostics(probe), ...program.getSemanticDiagnostics(probe)];
  return formatDiagnostics(errors, compiler);
}

test("a permitted import compiles", () => {
  assert.equal(compileIn("paxos", 'import { assert } from "../base/assert.ts";\nassert(true, "");\n'), "");
});

// Both are relative to src/.
for (const [layer, forbidden] of [
  ["paxos", "core/kv/store"],
  ["paxos", "core/server/terms/config"],
  ["paxos/safety", "paxos/liveness/ping"],
  ["paxos/safety", "paxos/membership/reconfiguration"],
  ["paxos/terms", "paxos/safety/log"],
  ["core/kv", "paxos/replica"],
  ["core/ports", "paxos/replica"],
  ["core/server", "core/offline/merge"],
  ["core/server", "terminal/errors"],
  ["core/server", "client/calls/caller"],
  ["core/server", "../sim/run"],
  ["core/storage", "grpc/server"],
  ["grpc", "paxos/replica"],
  ["grpc/http2", "grpc/server"],
  ["client", "api/gen/etcd/rpc_pb"],
  ["terminal", "client/error"],
  ["main", "client/error"],
  ["main", "tools/frame/run"],
  ["api/operator", "core/server/server"],
  ["linearizability", "paxos/replica"],
  ["revert", "client/error"],
  ["connect", "tools/frame/run"],
  ["archive", "tools/frame/run"],
  ["mirror", "tools/frame/run"],
  ["tools", "../sim/run"],
  ["../console", "client/index"],
] as const) {
  test(`${layer} cannot import ${forbidden}`, () => {
    const path = relative(join("src", layer), join("src", forbidden));
    assert.match(compileIn(layer, `export * from "${path}.ts";\n`), /error TS(6059|6307)/);
  });
}

for (const [layer, forbidden] of [
  ["paxos", 'import { readFileSync } from "node:fs";\nexport const used = readFileSync;'],
  ["core/kv", "export const used = process.pid;"],
  ["core/storage", "export const used = setTimeout;"],
  ["core/server", 'export const used = Buffer.from("");'],
] as const) {
  test(`src/${layer} sees no runtime: ${forbidden.split("\n")[0]}`, () => {
    assert.match(compileIn(layer, `${forbidden}\n`), /error TS(2307|2304|2580|2591|2584)/);
  });
}
