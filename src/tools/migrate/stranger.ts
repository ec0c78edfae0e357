/**
 * Calls a member's addresses as a stranger would: without a certificate, a secret or a login. The settings alone can be wrong: they may be
 * typed, or have been edited since the start. It must never write.
 */
import { request } from "node:http";
import { type RequestOptions, request as requestByTls } from "node:https";
import { text } from "node:stream/consumers";
import { socketPathOf, splitAddress, urlOf } from "../../base/address.ts";
import { messageOf } from "../../client/checks.ts";
import { KV } from "../../client/wire/etcd.ts";
import { knock } from "../../mirror/ports.ts";
import type { Difference } from "./differences.ts";
import type { Demand, Service } from "./service.ts";
import type { Connection } from "./task.ts";

/** Each demand admits fewer callers than the one before it. */
const DEMANDS: readonly Demand[] = ["plain text", "TLS", "a client certificate"];
const PROBE_MS = 30_000;
const KEY = "synod migrate";
/** An error of the store, such as the request for a login, shows that the call was admitted. */
const OF_STORE = "etcdserver:";

type Protocol = "gRPC" | "JSON";
export type Target = Pick<Connection, "dial"> & {
  readonly address: string;
  readonly timeoutMs: number;
  readonly host: string | undefined;
  /** A stranger shows nothing. `maxVersion` holds only for HTTP. */
  readonly shown?: { readonly cert?: string; readonly key?: string; readonly maxVersion?: "TLSv1.2" };
};
/** What an address asks of callers, and the protocols by which a stranger can then ask for a key. */
type Access = { readonly demand: Demand; readonly open: readonly Protocol[] };

/** With `onlyWider`, only what admits more than the settings say is a finding: the server may still be starting. */
export async function probeServer(service: Service, connection: Connection, onlyWider = false): Promise<readonly Difference[]> {
  const common = {
    dial: connection.dial,
    timeoutMs: connection.timeoutMs ?? PROBE_MS,
    host: service.hasStrictHosts ? service.hosts[0] : undefined,
  };
  // Behind published ports, the addresses that a server listens on cannot be reached.
  const isDirect = connection.endpoints.some((endpoint) => bare(endpoint) === bare(service.endpoint));
  const probes = [...service.clientListen, ...service.metricsListen].map(async (listener): Promise<readonly Difference[]> => {
    const { address, demand } = listener;
    const isForClients = service.clientListen.includes(listener);
    const expected = { demand, open: isForClients && demand !== "a client certificate" ? protocolsAt(service, address) : [] };
    const found = await accessAt({ ...common, address: dialled(address) });
    const looksForLess = isForClients && !onlyWider && (isDirect || found !== undefined);
    const clause = (found && excessOf(found, expected)) ?? (looksForLess ? shortfallOf(found, expected) : undefined);
    return clause === undefined ? [] : [{ name: "running-server", text: `by the settings ${address} ${clause}` }];
  });
  return (await Promise.all(probes)).flat();
}

function protocolsAt({ withoutGrpc = [], withoutJson = [] }: Service, address: string): readonly Protocol[] {
  return (["gRPC", "JSON"] as const).filter((protocol) => !(protocol === "gRPC" ? withoutGrpc : withoutJson).includes(address));
}

function excessOf(found: Access, expected: Access): string | undefined {
  if (DEMANDS.indexOf(found.demand) < DEMANDS.indexOf(expected.demand)) {
    return `takes ${expected.demand}, but the server takes ${found.demand}`;
  }
  const more = found.open.filter((protocol) => !expected.open.includes(protocol));
  return more.length === 0 ? undefined : `serves no keys by ${more.join(" or ")}, but the server takes a stranger's call`;
}

/** A missing JSON API does not count beside an open gRPC: etcd's gateway may have dialled an address that refuses it. */
function shortfallOf(found: Access | undefined, expected: Access): string | undefined {
  if (found?.demand !== expected.demand) {
    return `takes ${expected.demand}, but ${found === undefined ? "nothing listens there" : `the server takes ${found.demand}`}`;
  }
  const fewer = found.open.includes("gRPC") ? [] : expected.open.filter((protocol) => !found.open.includes(protocol));
  return fewer.length === 0 ? undefined : `serves keys to strangers by ${fewer.join(" and ")}, but the server does not`;
}

/** Where this machine reaches a listening address. */
export function dialled(address: string): string {
  return address.replace(/^0\.0\.0\.0:/, "127.0.0.1:");
}

function bare(url: string): string {
  return url.replace(/^\w+:\/\//, "");
}

async function accessAt(target: Target): Promise<Access | undefined> {
  if ((await knock(target.address, target.timeoutMs)) !== "open") {
    return undefined;
  }
  for (const isTls of [false, true]) {
    const [byGrpc, byJson] = await Promise.all([takesGrpc(target, isTls), takesJson(target, isTls)]);
    const open = (["gRPC", "JSON"] as const).filter((protocol) => (protocol === "gRPC" ? byGrpc : byJson));
    if (open.length > 0 || (await takesHttp(target, isTls, "/version"))) {
      return { demand: isTls ? "TLS" : "plain text", open };
    }
  }
  return { demand: "a client certificate", open: [] };
}

export function takesJson(target: Target, isTls: boolean): Promise<boolean> {
  return takesHttp(target, isTls, "/v3/kv/range", JSON.stringify({ key: btoa(KEY), serializable: true }));
}

export function takesHttp({ address, timeoutMs, host, shown }: Target, isTls: boolean, path: string, body?: string): Promise<boolean> {
  const socketPath = socketPathOf(address);
  const options: RequestOptions = {
    ...(socketPath === undefined ? splitAddress(address) : { socketPath }),
    ...(host !== undefined && !isTls && { headers: { host } }),
    ...shown,
    method: body === undefined ? "GET" : "POST",
    path,
    agent: false,
    rejectUnauthorized: false,
    signal: AbortSignal.timeout(timeoutMs),
  };
  return new Promise<boolean>((resolve, reject) => {
    (isTls ? requestByTls : request)(options, (answer) =>
      resolve(text(answer).then((all) => answer.statusCode === 200 || all.includes(OF_STORE))),
    )
      .on("error", reject)
      .end(body);
  }).catch(() => false);
}

export async function takesGrpc({ dial, address, timeoutMs, shown }: Target, isTls: boolean): Promise<boolean> {
  const tls = isTls ? { cert: shown?.cert, key: shown?.key, insecureSkipVerify: true } : undefined;
  await using caller = dial({ endpoints: [urlOf(address, isTls)], tls, timeoutMs, failsFast: true, waitForStartMs: 0 });
  return await caller.read(KV.range, { key: Buffer.from(KEY), serializable: true }).then(
    () => true,
    (error: unknown) => messageOf(error).includes(OF_STORE),
  );
}
