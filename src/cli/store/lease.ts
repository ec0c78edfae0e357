/** `synod lease`: the sentences of etcdctl. It must never let a lease end because one server is gone. */
import { setTimeout as pause } from "node:timers/promises";
import { insist, keepAlive } from "../../../packages/client/src/waiting.js";
import { Lease } from "../../gen/etcd/rpc_pb.js";
import { clientOptions } from "../client-options.js";
import { CliError, EXIT } from "../errors.js";
import { type Flags, isSet } from "../flags.js";
import { Caller } from "./caller.js";
import { leaseOf, wholeNumber } from "./requests.js";
import { joined, print } from "./views.js";

/** A lease is renewed after this share of its life. */
const RENEW_SHARE = 1 / 3;

export async function runGrant(ttl: string, flags: Flags): Promise<number> {
  const request = { TTL: wholeNumber(ttl, "the ttl", "synod lease grant 60") };
  await using caller = callerOf(flags);
  const { ID, TTL } = await caller.write(Lease.method.leaseGrant, request);
  await print([`lease ${nameOf(ID)} granted with TTL(${TTL}s)`]);
  return EXIT.ok;
}

export async function runRevoke(id: string, flags: Flags): Promise<number> {
  const ID = leaseOf(id);
  await using caller = callerOf(flags);
  await caller.write(Lease.method.leaseRevoke, { ID });
  await print([`lease ${nameOf(ID)} revoked`]);
  return EXIT.ok;
}

export async function runList(flags: Flags): Promise<number> {
  await using caller = callerOf(flags);
  const { leases } = await caller.read(Lease.method.leaseLeases, {});
  await print([`found ${leases.length} leases`, ...leases.map(({ ID }) => nameOf(ID))]);
  return EXIT.ok;
}

export async function runTimeToLive(id: string, flags: Flags): Promise<number> {
  const ID = leaseOf(id);
  await using caller = callerOf(flags);
  const { TTL, grantedTTL, keys } = await caller.read(Lease.method.leaseTimeToLive, { ID, keys: isSet(flags, "keys") });
  if (TTL < 0n) {
    await print([`lease ${nameOf(ID)} already expired`]);
    return EXIT.ok;
  }
  const text = `lease ${nameOf(ID)} granted with TTL(${grantedTTL}s), remaining(${TTL}s)`;
  // One after the other as they are: keys are bytes.
  const names = keys.flatMap((key, at) => (at === 0 ? [key] : [" ", key]));
  await print([isSet(flags, "keys") ? joined([text, ", attached keys([", ...names, "])"]) : text]);
  return EXIT.ok;
}

/** Renews the lease three times in its life, until it is gone: by any server, as long as it can still be there. */
export async function runKeepAlive(id: string, flags: Flags): Promise<number> {
  const ID = leaseOf(id);
  await using caller = callerOf(flags);
  for (let isFirst = true; ; isFirst = false) {
    const TTL = await (isFirst ? renew(caller, ID) : keepAlive(insist(() => renew(caller, ID), new AbortController().signal)));
    if (TTL <= 0) {
      if (isFirst) {
        throw new CliError(`the lease ${nameOf(ID)} is gone`, { exitCode: EXIT.serverError, hint: "synod lease list" });
      }
      await print([`lease ${nameOf(ID)} expired or revoked.`]);
      return EXIT.ok;
    }
    await print([`lease ${nameOf(ID)} keepalived with TTL(${TTL})`]);
    if (isSet(flags, "once")) {
      return EXIT.ok;
    }
    await pause(TTL * 1000 * RENEW_SHARE);
  }
}

/** The seconds that the lease lives on; 0 where it is gone. */
async function renew(caller: Caller, ID: bigint): Promise<number> {
  return Number((await caller.read(Lease.method.leaseKeepAlive, { ID })).TTL);
}

function callerOf(flags: Flags): Caller {
  return new Caller(clientOptions(flags, process.env));
}

/** As Go prints it, which `leaseOf` reads. */
function nameOf(lease: bigint): string {
  return BigInt.asUintN(64, lease).toString(16).padStart(16, "0");
}
