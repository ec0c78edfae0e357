/**
 * The costliest requests of every call, on both ports and in each form, at the limit of their size. A server must serve or refuse each
 * within ten times its size. The calls come from the server's own table, so a new one is tried too.
 */
import { deepEqual, ok } from "node:assert/strict";
import { test } from "node:test";
import type { Rpc } from "../../../../src/api/rpc/rpc.ts";
import { declaredCalls } from "../../../../src/api/testing/table.ts";
import { sized } from "../../../../src/base/testing/run-settings.ts";
import { LIMITS } from "../../../../src/core/server/terms/config.ts";
import { jsonOf, largest, oddJsonOf, protobufOf } from "./forms.ts";
import { shapesOf } from "./shapes.ts";
import { type Ask, type Transport, withTarget } from "./target.ts";

const MIB = 1024 * 1024;
const REQUEST_BYTES = LIMITS.maxRequestBytes.default;
const BODY_BYTES = 4 * MIB;
const FACTOR_MAX = 10;
/** No measure of speed: it is several times what the slowest request takes, and far below what a cost of the square would. */
const CPU_MS_MAX = 3000;

/** All calls share the reader of JSON. These have each kind of field, and of call. */
const TRIED_WITH_ODD_JSON = /\/(Authenticate|Put|Watch|LeaseKeepAlive)$/;

/** What a short run tries, by "call, form, caller: shape". */
const FEW = [
  /Authenticate, .*: \(unknown numbers/,
  /MemberAdd, gRPC, root: peerURLs \(repeated empty/,
  /Watch.Watch, gRPC, root: .*\((packed|all texts long)/,
  /Txn, (gRPC|JSON), root: success.request_txn \(nested 127 times around a long request_put/,
];
const CHOSEN = sized({ short: FEW, full: [/./] });

export const OF_KEYS = /^\/etcdserverpb\.(KV|Watch)\//;
export const OF_ETCD = /^\/(etcdserverpb|v3)/;

type Case = Omit<Ask, "body"> & { readonly name: string; readonly bodyOf: () => Buffer };

function casesOf(rpc: Rpc): Case[] {
  const { input } = rpc.method;
  const shapes = shapesOf(input).map((shape) => ({ name: shape.name, requestOf: (bytes: number) => largest(input, shape, bytes) }));
  const binary = shapes.map(({ name, requestOf }) => ({ name, bodyOf: () => protobufOf(input, requestOf(REQUEST_BYTES)) }));
  const fitting = (requestOf: (typeof shapes)[number]["requestOf"]): string => {
    const text = jsonOf(requestOf(REQUEST_BYTES));
    return text.length < 0.98 * BODY_BYTES ? text : jsonOf(requestOf((REQUEST_BYTES * 0.98 * BODY_BYTES) / text.length));
  };
  const texts = [
    ...shapes.map(({ name, requestOf }) => ({ name, bodyOf: () => Buffer.from(fitting(requestOf)) })),
    ...[...(TRIED_WITH_ODD_JSON.test(rpc.path) ? oddJsonOf(input, BODY_BYTES) : [])].map(([name, textOf]) => ({
      name,
      bodyOf: () => Buffer.from(textOf()),
    })),
  ];
  const transports: Transport[] =
    rpc.routes.length === 0 ? ["gRPC"] : rpc.kind === "unary" ? ["gRPC", "JSON"] : ["gRPC", "JSON", "WebSocket"];
  // The gate refuses a stranger before any handler runs, so the first few shapes stand for all.
  const most = (isPrivileged: boolean) => (rpc.access === "everybody" ? (isPrivileged ? 0 : Infinity) : isPrivileged ? Infinity : 2);
  return [false, true].flatMap((isPrivileged) =>
    transports.flatMap((transport) =>
      (transport === "gRPC" ? binary : texts).slice(0, most(isPrivileged)).map(({ name, bodyOf }) => ({
        name: `${rpc.path}, ${transport}, ${isPrivileged ? "root" : "anybody"}: ${name}`,
        ...{ rpc, transport, isPrivileged, bodyOf },
      })),
    ),
  );
}

const skip = process.platform === "win32" && "the probe needs a socket in a folder";
const calls = await declaredCalls();

/** Declares a test for each call whose path `isWanted`. Together they take ten minutes, so they are spread over several files. */
export function testCalls(isWanted: (path: string) => boolean): void {
  for (const port of ["client", "paxos"] as const) {
    for (const rpc of calls[port].filter(({ path }) => isWanted(path))) {
      const cases = casesOf(rpc).filter(({ name }) => CHOSEN.some((chosen) => chosen.test(name)));
      if (cases.length === 0) {
        continue;
      }
      test(`${rpc.path}: ${cases.length} costly requests`, { skip }, (t) =>
        withTarget(port, async (measure) => {
          const costs: { factor: number; cpuMs: number; line: string }[] = [];
          for (const { name, bodyOf, ...ask } of cases) {
            const body = bodyOf();
            ok(body.length > 0.9 * REQUEST_BYTES, `${name} has only ${body.length} bytes`);
            const { bytes, cpuMs, answer } = await measure({ ...ask, body }).catch((cause) => Promise.reject(new Error(name, { cause })));
            const factor = bytes / body.length;
            costs.push({
              factor,
              cpuMs,
              line: `${name}: ${factor.toFixed(1)} times its size, ${Math.round(cpuMs)} ms, ${JSON.stringify(answer)}`,
            });
          }
          for (const worst of ["factor", "cpuMs"] as const) {
            t.diagnostic(costs.reduce((a, b) => (b[worst] > a[worst] ? b : a)).line);
          }
          deepEqual(
            costs.filter(({ factor, cpuMs }) => factor > FACTOR_MAX || cpuMs > CPU_MS_MAX).map(({ line }) => line),
            [],
          );
        }),
      );
    }
  }
}
