/** Failures to connect, on real sockets: their hints, and which of them are refusals. test/tools/advice/hints.slow.test.ts runs the commands. */
import { equal, match } from "node:assert/strict";
import dns from "node:dns";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { type AddressInfo, createServer, type Server } from "node:net";
import { type TestContext, test } from "node:test";
import { createServer as createTlsServer } from "node:tls";
import { Caller } from "../client/calls/caller.ts";
import { REFUSED_MS } from "../client/calls/servers.ts";
import type { CallerOptions } from "../client/calls/settings.ts";
import { isRefusedByAll } from "../client/checks.ts";
import { runtime } from "../client/runtime.ts";
import { failure } from "../client/testing/failure.ts";
import { KV } from "../client/wire/etcd.ts";
import { explainRequest } from "./failures.ts";
import { isServerAway } from "./refusals.ts";

const KEY = { key: Uint8Array.of(97) };
const pem = (name: string): string => readFileSync(new URL(`../grpc/testdata/${name}.pem`, import.meta.url), "utf8");
const SECRET = { secret: "a-secret-that-is-long-enough-for-a-cluster" };

const tlsServer = (): Server => createTlsServer({ cert: pem("server"), key: pem("server-key") });
/** As a proxy whose server is down. */
const proxy = (answer: string): Server => createServer((socket) => socket.on("error", () => {}).once("data", () => socket.end(answer)));

async function callerOf(context: TestContext, server: Server, options: CallerOptions): Promise<Caller> {
  await once(server.listen(0, "127.0.0.1"), "listening");
  const caller = new Caller(`127.0.0.1:${(server.address() as AddressInfo).port}`, { ...options, endsIfRefused: true });
  context.after(() => caller.close().then(() => server.close()));
  return caller;
}

/** The failure of a call that comes `REFUSED_MS` after another has failed. */
async function lastingFailure(context: TestContext, caller: Caller) {
  await failure(caller.read(KV.range, KEY));
  const { timerAt } = runtime;
  context.mock.method(runtime, "timerAt", (at: number, action: () => void) => timerAt(at - REFUSED_MS, action));
  context.mock.method(runtime, "steadyMs", () => performance.now() + REFUSED_MS);
  return await failure(caller.read(KV.range, KEY));
}

test("a refused certificate ends a lasting command, with its hint", async (context) => {
  const caller = await callerOf(context, tlsServer(), { tls: { ca: pem("ca"), serverName: "elsewhere" } });
  const error = await lastingFailure(context, caller);
  equal(isRefusedByAll(error), true);
  match(explainRequest(error).hint ?? "", /^--endpoints with a host that the certificate names/);
});

for (const [what, answer, isRefusal] of [
  ["hangs up", "", false],
  ["answers in plain text", "HTTP/1.1 503 Service Unavailable\r\n\r\n", true],
] as const) {
  for (const [proof, options] of Object.entries({ certificates: { tls: { ca: pem("ca") } }, "a secret": SECRET })) {
    test(`a proxy that ${what} is ${isRefusal ? "a refusal" : "an outage"} for a client with ${proof}`, async (context) => {
      const error = await lastingFailure(context, await callerOf(context, proxy(answer), options));
      equal(isRefusedByAll(error), isRefusal);
      equal(isRefusal || isServerAway(error), true);
    });
  }
}

test("a lookup that is slow or fails has its hint", async (context) => {
  let failed: Error | undefined;
  context.mock.method(
    dns,
    "lookup",
    (_host: string, _options: unknown, found: (error: Error) => void) => failed && process.nextTick(found, failed),
  );
  const hint = async (): Promise<string> => {
    await using caller = new Caller("db.test:2379", { timeoutMs: 100 });
    return explainRequest(await failure(caller.read(KV.range, KEY))).hint ?? "";
  };
  match(await hint(), /a silent name server/);
  failed = Object.assign(new Error("no answer"), { code: "EAI_AGAIN" });
  match(await hint(), /^a name server that works/);
});
