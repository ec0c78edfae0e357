/**
 * A forbidden import does not compile. Gives the compiler, in memory, one more file of a layer, which imports what the layer must not see,
 * and expects its refusal; a permitted import must compile.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import ts from "typescript";

const root = fileURLToPath(new URL("../../..", import.meta.url));
const parsed = new Map<string, ts.SourceFile | undefined>();

/** The compiler's errors for a lone file with the text `source` in the folder and under the rules of `layer`. */
function compileIn(layer: string, source: string): string {
  const folder = join(root, layer === "console" ? "" : "src", layer);
  const probe = join(folder, "probe.ts");
  const config = ts.getParsedCommandLineOfConfigFile(
    join(folder, "tsconfig.json"),
    {},
    { ...ts.sys, onUnRecoverableConfigFileDiagnostic: ({ messageText }) => assert.fail(`${messageText}`) },
  );
  assert.ok(config !== undefined);
  const { options, projectReferences } = config;
  const host = ts.createCompilerHost(options);
  const { fileExists, getSourceFile } = host;
  host.fileExists = (path) => path === probe || fileExists(path);
  host.getSourceFile = (path, version) => {
    if (path === probe) {
      return ts.createSourceFile(path, source, version);
    }
    if (!parsed.has(path)) {
      parsed.set(path, getSourceFile(path, version));
    }
    return parsed.get(path);
  };
  // The sources of other layers in place of their declarations, which may not be made yet.
  Object.assign(host, { useSourceOfProjectReferenceRedirect: () => true });
  const program = ts.createProgram({ rootNames: [probe], options, projectReferences: projectReferences ?? [], host });
  const told = [
    ...program.getOptionsDiagnostics(),
    ...program.getSyntacticDiagnostics(program.getSourceFile(probe)),
    ...program.getSemanticDiagnostics(program.getSourceFile(probe)),
  ];
  return ts.formatDiagnostics(told, host);
}

test("a permitted import compiles", () => {
  assert.equal(compileIn("paxos", 'import { assert } from "../base/assert.js";\nassert(true, "");\n'), "");
});

for (const [layer, forbidden] of [
  ["paxos", 'import { ports } from "../kv/store.js";'],
  ["paxos", 'import { step } from "../server/config.js";'],
  ["kv", 'import { step } from "../paxos/replica.js";'],
  ["paxos/safety", 'import { sendPing } from "../liveness/ping.js";'],
  ["paxos/safety", 'import { noteConfiguration } from "../membership/reconfiguration.js";'],
  ["paxos/terms", 'import { advance } from "../safety/log.js";'],
  ["ports", 'import { step } from "../paxos/replica.js";'],
  ["server", 'import { mergeSurvivors } from "../offline/merge.js";'],
  ["operator", 'import { explain } from "../cli/failures.js";'],
  ["../packages/client/src/ctl", 'import { explain } from "../../../../src/cli/failures.js";'],
  ["client", 'import { explain } from "../cli/failures.js";'],
  ["server", 'import { CliError } from "../../packages/client/src/ctl/frame/errors.js";'],
  ["server", 'import { Caller } from "../../packages/client/src/calls/caller.js";'],
  ["console", 'import { connect } from "../packages/client/src/index.js";'],
  ["../packages/client", 'import { KV } from "../../src/gen/etcd/rpc_pb.js";'],
  ["linearizability", 'import { step } from "../paxos/replica.js";'],
  ["server", 'import { runScenario } from "../../sim/run.js";'],
  ["cli", 'import { runScenario } from "../../sim/run.js";'],
  ["storage", 'import { GrpcServer } from "../grpc/server.js";'],
  ["grpc", 'import { step } from "../paxos/replica.js";'],
  ["http2", 'import { GrpcServer } from "../grpc/server.js";'],
] as const) {
  test(`${layer} cannot ${forbidden}`, () => {
    assert.match(compileIn(layer, `${forbidden}\nexport const used = 1;\n`), /error TS(6059|6307)/);
  });
}

for (const [layer, forbidden] of [
  ["paxos", 'import { readFileSync } from "node:fs";\nexport const used = readFileSync;'],
  ["kv", "export const used = process.pid;"],
  ["storage", "export const used = setTimeout;"],
  ["server", 'export const used = Buffer.from("");'],
] as const) {
  test(`src/${layer} sees no runtime: ${forbidden.split("\n")[0]}`, () => {
    assert.match(compileIn(layer, `${forbidden}\n`), /error TS(2307|2304|2580|2591|2584)/);
  });
}
