/** What running servers answer, as facts: gRPC methods, HTTP routes and metrics. */

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { MultiPaxos } from "../../../src/api/gen/keyvaluestore_pb.js";
import { FILES } from "../../../src/api/rpc/catalog.js";
import { routesOf } from "../../../src/api/rpc/rpc.js";
import { declaredCalls } from "../../../src/api/testing/table.js";
import { Caller } from "../../../src/client/calls/caller.js";
import { readStream } from "../../../src/client/calls/read-stream.js";
import { hasCode } from "../../../src/client/checks.js";
import { KV } from "../../../src/client/wire/etcd.js";
import { startCluster } from "../../../src/main/embedded/index.js";
import type { EmbeddedServer } from "../../../src/main/embedded/types.js";
import { PROBE_PATHS } from "../../../src/main/http/probes.js";
import { SECRET } from "../../support/processes.js";
import type { Fact } from "./record.js";

const PAGES = ["/", "/health", "/metrics", "/version", ...PROBE_PATHS.map(([path]) => path)];
const PATIENCE_MS = 60_000;
const METHOD_BY_STATUS: Readonly<Record<number, string>> = { 200: "GET", 503: "GET", 405: "POST" };

export async function serverFacts(): Promise<readonly Fact[]> {
  const folder = mkdtempSync(join(tmpdir(), "synod-test-"));
  const secretFile = join(folder, "secret");
  writeFileSync(secretFile, SECRET, { mode: 0o600 });
  const cluster = await startCluster(2, { inMemory: true, secretFile });
  const server = cluster.servers[0] as EmbeddedServer;
  const caller = new Caller(server.endpoint, { secret: SECRET, timeoutMs: PATIENCE_MS });
  try {
    await caller.write(KV.put, { key: Buffer.from("key") });
    return [...(await metrics(server)), ...(await routes(server)), ...(await methods(server, caller))];
  } finally {
    await caller.close();
    await cluster.stop();
    rmSync(folder, { recursive: true });
  }
}

async function metrics({ endpoint }: EmbeddedServer): Promise<readonly Fact[]> {
  const text = await (await fetch(`http://${endpoint}/metrics`)).text();
  return [...text.matchAll(/^# TYPE (\S+) (\S+)$/gm)].map(([, name, type = ""]) => [`metric ${name}`, type]);
}

/** A GET runs no call, and its status tells whether the path is there. */
async function routes({ endpoint }: EmbeddedServer): Promise<readonly Fact[]> {
  const facts: Fact[] = [];
  for (const path of [...PAGES, ...routesOf((await declaredCalls()).client).keys()]) {
    const response = await fetch(`http://${endpoint}${path}`);
    await response.arrayBuffer();
    const method = METHOD_BY_STATUS[response.status];
    if (method !== undefined) {
      facts.push([`route ${path}`, method]);
    }
  }
  return facts;
}

/** A request that cannot be read changes nothing, and only a method that is not served answers it with UNIMPLEMENTED. */
async function methods({ endpoint, peerAddress }: EmbeddedServer, caller: Caller): Promise<readonly Fact[]> {
  const facts: Fact[] = [];
  for (const { parent, name } of FILES.flatMap(({ services }) => services).flatMap((service) => service.methods)) {
    const connection = caller.servers.connectionTo(parent === MultiPaxos ? peerAddress : endpoint);
    const method = { path: `/${parent.typeName}/${name}`, encode: () => Uint8Array.of(0xff), decode: () => undefined };
    const answers = readStream(connection, method, undefined, { silenceMs: PATIENCE_MS });
    const answer = await answers.next().catch((error: unknown) => error);
    await answers.return();
    if (!hasCode(answer, "unsupported")) {
      facts.push([`grpc ${parent.typeName}`, name]);
    }
  }
  return facts;
}
