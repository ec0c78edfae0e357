/** Compares the old service with the new one, and with what its running server does. */
import { get } from "node:http";
import { get as getByTls } from "node:https";
import { Caller, Maintenance, messageOf } from "#client";
import { type ConnectionOptions, knock } from "#ctl";
import { socketPathOf, splitAddress, urlOf } from "../../base/address.js";
import type { Summary } from "../../offline/state-summary.js";
import { compareServices, type Difference, refuseUnaccepted } from "./differences.js";
import type { Demand, Service } from "./service.js";
import type { Task } from "./task.js";

/** Each demand admits fewer callers than the one before it. */
const DEMANDS: readonly Demand[] = ["plain text", "TLS", "a client certificate"];
/** The revision of the users in a store that has never had one. */
const NO_USERS = 1;
const PROBE_MS = 30_000;

/** Throws unless the operator has accepted each difference of the settings, and those in `more`. */
export function checkDifferences({ member, from, to, accepted }: Task, { authRevision }: Summary, more: readonly Difference[] = []): void {
  // Settings that are typed may lack the one by which the old server has found its data.
  const old = { ...member.old, dataDir: member.folders.dataDir };
  const ofSettings = compareServices({ old, next: member.service, hasUsers: authRevision > NO_USERS });
  const remedy =
    ofSettings.length === 0
      ? "removing the cause: see docs/etcd/migration.md"
      : "settings that both stores read alike: etcd reads no SYNOD_* variable, and beside a --config-file no flag or variable at all";
  refuseUnaccepted([...ofSettings, ...more], accepted, `${to.name} would not serve as ${from.name} does`, remedy);
}

/**
 * Calls each of the member's own client addresses as a stranger would. The settings alone can be wrong: they may be typed, or have been
 * edited since the start. With `onlyWider`, a server that does not answer yet is no finding.
 */
export async function probeServer(service: Service, connection: ConnectionOptions, onlyWider = false): Promise<readonly Difference[]> {
  const timeoutMs = connection.timeoutMs ?? PROBE_MS;
  // Behind published ports, the addresses that a server listens on cannot be reached.
  const isDirect = connection.endpoints.some((endpoint) => bare(endpoint) === bare(service.endpoint));
  const probes = service.clientListen.map(async ({ address, demand }): Promise<readonly Difference[]> => {
    const found = await demandAt(dialled(address), timeoutMs);
    const isWider = found !== undefined && DEMANDS.indexOf(found) < DEMANDS.indexOf(demand);
    const differs = found === undefined ? isDirect : found !== demand;
    const fact = found === undefined ? "nothing listens there" : `the server takes ${found}`;
    return (onlyWider ? isWider : differs)
      ? [{ name: "running-server", text: `by the settings ${address} takes ${demand}, but ${fact}` }]
      : [];
  });
  return (await Promise.all(probes)).flat();
}

/** Where this machine reaches a listening address. */
export function dialled(address: string): string {
  return address.replace(/^0\.0\.0\.0:/, "127.0.0.1:");
}

function bare(url: string): string {
  return url.replace(/^\w+:\/\//, "");
}

async function demandAt(address: string, timeoutMs: number): Promise<Demand | undefined> {
  // etcd may serve only gRPC at an address, or only HTTP.
  const admits = async (isTls: boolean) => (await servesHttp(address, isTls, timeoutMs)) || (await servesGrpc(address, isTls, timeoutMs));
  if ((await knock(address, timeoutMs)) !== "open") {
    return undefined;
  }
  return (await admits(false)) ? "plain text" : (await admits(true)) ? "TLS" : "a client certificate";
}

function servesHttp(address: string, isTls: boolean, timeoutMs: number): Promise<boolean> {
  const socketPath = socketPathOf(address);
  const place = socketPath === undefined ? splitAddress(address) : { socketPath };
  const options = { ...place, path: "/version", agent: false, rejectUnauthorized: false, signal: AbortSignal.timeout(timeoutMs) };
  return new Promise((resolve) => {
    (isTls ? getByTls : get)(options, (response) => resolve(response.destroy().statusCode === 200)).on("error", () => resolve(false));
  });
}

async function servesGrpc(address: string, isTls: boolean, timeoutMs: number): Promise<boolean> {
  const tls = isTls ? { insecureSkipVerify: true } : undefined;
  await using caller = new Caller([urlOf(address, isTls)], { tls, timeoutMs, failsFast: true, waitForStartMs: 0 });
  // A server that asks for a login has admitted the connection.
  return await caller.read(Maintenance.status, {}).then(
    () => true,
    (error: unknown) => messageOf(error).includes("etcdserver:"),
  );
}
