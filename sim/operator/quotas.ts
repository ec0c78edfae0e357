/** A prefix is filled to its quota before the runbooks. It must be full after each, also after a restore or a forced recovery. */
import { KV } from "../../src/api/gen/etcd/rpc_pb.ts";
import { Quotas } from "../../src/api/gen/quotas_pb.ts";
import { utf8Encode } from "../../src/base/utf8.ts";
import type { Result } from "../api/client.ts";
import { isEqual, show } from "../checkers/store/answers.ts";
import { weightOf } from "../model/versions.ts";
import { Violation } from "../observer.ts";
import type { Runbook } from "../scenario/scenario.ts";
import type { Site } from "./site.ts";

const PREFIX = utf8Encode("full/");
const PAIR = { key: utf8Encode("full/first"), value: utf8Encode("value") };
const BYTES = BigInt(weightOf(PAIR.key, PAIR.value));

export async function fillPrefix(site: Site): Promise<void> {
  await insist(site, "a key is put below the prefix", () => site.call(KV.method.put, PAIR));
  await insist(site, "the prefix has a quota", () => site.call(Quotas.method.set, { prefix: PREFIX, limitBytes: BYTES }));
}

/** A forced recovery may lose the newest writes, and so the quota too. Then the operator sets it again. */
export async function demandFullPrefix(site: Site, after: Runbook): Promise<void> {
  let listed: readonly bigint[] = [];
  await site.until("the quotas are listed", async () => {
    const result = await site.call(Quotas.method.list, { prefix: PREFIX });
    listed = result.ok ? result.response.quotas.flatMap(({ limitBytes, usedBytes }) => [limitBytes, usedBytes]) : [];
    return result.ok ? (result.response.mayBeOld ? "no quorum" : null) : result.text;
  });
  if (after === "force" && listed.length === 0) {
    return await fillPrefix(site);
  }
  if (!isEqual(listed, [BYTES, BYTES])) {
    throw new Violation("quotas", `after "${after}", the limit and use of a full prefix of ${BYTES} bytes are ${show(listed)}`);
  }
  if ((await site.call(KV.method.put, { key: utf8Encode("full/second") })).ok) {
    throw new Violation("quotas", `after "${after}", a put into a full prefix is acknowledged`);
  }
  await insist(site, "the quota is set again", () => site.call(Quotas.method.set, { prefix: PREFIX, limitBytes: BYTES }));
  site.cluster.tally.add(`quotas: kept by ${after}`);
}

function insist(site: Site, goal: string, call: () => Promise<Result<unknown>>): Promise<void> {
  return site.until(goal, async () => {
    const result = await call();
    return result.ok ? null : result.text;
  });
}
