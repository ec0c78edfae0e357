/** A client that asks for little: it holds a lease and a watch, and puts and gets one small key. It must never repeat a call. */
import { KV, Lease } from "../../src/api/gen/etcd/rpc_pb.ts";
import { ApiClient } from "../../test/support/api-client.ts";

const KEY = Buffer.from("polite");
const VALUE = Buffer.alloc(256, "v");
/** Calls leave at this pace whether or not answers come, so that a stall counts for all its length. */
const CALL_EVERY_MS = 10;
const LEASE_SECONDS = 5n;
const CALLS_A_RENEWAL = 100;
const TIMEOUT_MS = 60_000;

/** `failures`: calls that failed, and one each for a lost lease and for a watch that missed a put. */
export type Noticed = { readonly p99Ms: number; readonly failures: number };

/**
 * What the client notices at the server at `address` while `work` runs, and the result of that.
 *
 * It calls during `warmUp` too, where only its failures count. Its first calls take new paths through the server, and V8 then drops the code
 * that it has compiled for other clients: a warm-up without them would be lost.
 */
export async function politelyBeside<T>(
  address: string,
  work: () => Promise<T>,
  warmUp: () => Promise<unknown> = () => Promise.resolve(),
): Promise<readonly [Noticed, T]> {
  const client = new ApiClient(address);
  const { ID: lease } = await client.call(Lease.method.leaseGrant, { TTL: LEASE_SECONDS });
  const watch = client.watch();
  watch.send({ requestUnion: { case: "createRequest", value: { key: KEY } } });
  await watch.until("the watch", ({ created }) => created);
  const times: { readonly from: number; readonly ms: number }[] = [];
  let [puts, failures] = [0, 0];
  const fail = (): void => void failures++;
  const put = async (): Promise<void> => {
    await client.call(KV.method.put, { key: KEY, value: VALUE, lease }, TIMEOUT_MS);
    puts++;
  };
  const get = (): Promise<unknown> => client.call(KV.method.range, { key: KEY }, TIMEOUT_MS);
  const renew = (): Promise<void> =>
    client.call(Lease.method.leaseKeepAlive, { ID: lease }, TIMEOUT_MS).then(({ TTL }) => (TTL > 0n ? undefined : fail()), fail);
  const timed = async (call: () => Promise<unknown>): Promise<void> => {
    const from = performance.now();
    await call().catch(fail);
    times.push({ from, ms: performance.now() - from });
  };
  const calls: Promise<void>[] = [];
  const timer = setInterval(() => {
    calls.push(calls.length % CALLS_A_RENEWAL === 0 ? renew() : timed(calls.length % 2 === 0 ? get : put));
  }, CALL_EVERY_MS);
  let workFrom = 0;
  const result = await warmUp()
    .then(() => {
      workFrom = performance.now();
      return work();
    })
    .finally(() => clearInterval(timer));
  await Promise.all([...calls, renew()]);
  await watch.until("all events", () => watch.responses.flatMap(({ events }) => events).length >= puts).catch(fail);
  await client.call(Lease.method.leaseRevoke, { ID: lease }).catch(fail);
  client.close();
  const millis = times.filter(({ from }) => from >= workFrom).map(({ ms }) => ms);
  return [{ p99Ms: millis.sort((a, b) => b - a)[Math.floor(millis.length / 100)] ?? Number.NaN, failures }, result];
}
