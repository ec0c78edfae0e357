// Only in a full run.
/**
 * The recordings of one write by five server processes, put on one axis of time: there are offsets of their clocks with which no message
 * arrives before it left. Then the coordinator is killed, and people are told who took over.
 */
import { equal, ok } from "node:assert/strict";
import { test } from "node:test";
import { fromJson, type JsonValue } from "@bufbuild/protobuf";
import { HappeningsResponseSchema, type Moment, type TraceResponse, TraceResponseSchema } from "../../../src/api/gen/recording_pb.ts";
import { type Cluster, withCluster } from "../../support/cluster.ts";
import { askHttp } from "../../support/http-ask.ts";
import { until } from "../../support/wait.ts";

async function ask(cluster: Cluster, index: number, call: string, request: object): Promise<unknown> {
  const { status, text } = await askHttp(cluster.server(index).clientAddress, `/synod/Recording/${call}`, JSON.stringify(request));
  equal(status, 200, text);
  return JSON.parse(text);
}

async function trace(cluster: Cluster, index: number, request: object): Promise<TraceResponse> {
  return fromJson(TraceResponseSchema, (await ask(cluster, index, "Trace", request)) as JsonValue);
}

/** How long the messages took from one server to another, each end by its own clock. */
function waysOf(from: TraceResponse, to: TraceResponse): readonly number[] {
  const isSending = (one: Moment, message: string): boolean =>
    one.step === "sent" && one.message === message && (one.peer === 0n || one.peer === to.replicaId);
  return to.moments
    .filter(({ step, peer }) => step === "received" && peer === from.replicaId)
    .map(({ message, atUs }) => Number(atUs) - Number(from.moments.find((one) => isSending(one, message))?.atUs));
}

test("a write and an election as five servers recorded them", async () => {
  await withCluster({ size: 5 }, async (cluster) => {
    const coordinator = await cluster.awaitCoordinator();
    await Promise.all(cluster.servers.map(({ index }) => trace(cluster, index, {}))); // from now on they record
    const before = (await trace(cluster, coordinator, {})).slot;
    await cluster.clientOf(coordinator).put("apple", "green");
    const own = await until("the write is recorded", async () => {
      const newest = await trace(cluster, coordinator, {});
      return newest.slot > before ? newest : null;
    });
    ok(own.writes > 0);
    for (const { index } of cluster.others(coordinator)) {
      // A voter with a slow disk accepts long after the answer: the record grows until then.
      const [there, back] = await until(`server ${index} has accepted the write`, async () => {
        const [first, other] = [
          await trace(cluster, coordinator, { slot: `${own.slot}` }),
          await trace(cluster, index, { slot: `${own.slot}` }),
        ];
        const ways = [waysOf(first, other), waysOf(other, first)] as const;
        return ways.every(({ length }) => length > 0) ? ways : null;
      });
      ok(Math.min(...there) + Math.min(...back) >= 0, `no clocks explain ${there} there and ${back} back`);
    }

    const load = cluster.load({ writers: 8, name: "gap" });
    await load.awaitAcknowledged(100);
    await cluster.server(coordinator).kill();
    const heir = await cluster.awaitCoordinator(cluster.others(coordinator));
    await until("people are told who took over", async () => {
      const { happenings } = fromJson(HappeningsResponseSchema, (await ask(cluster, heir, "Happenings", {})) as JsonValue);
      return happenings.find(({ text }) => /^Server \d took over from server \d, /.test(text)) ?? null;
    });
    await load.stop();
    const { moments } = await trace(cluster, heir, { election: "" });
    ok(moments.some(({ step, message }) => step === "sent" && message === "prepare"));
  });
});
