// Only in a full run.
/** A server returns after the others have forced a new cluster. No quorum will ever serve it, so none of its clients may wait for one. */
import { deepEqual, equal, match } from "node:assert/strict";
import { test } from "node:test";
import { Election } from "../../../src/api/gen/etcd/election_pb.ts";
import { Lock } from "../../../src/api/gen/etcd/lock_pb.ts";
import { KV, Lease, Maintenance, Watch } from "../../../src/api/gen/etcd/rpc_pb.ts";
import { utf8Encode } from "../../../src/base/utf8.ts";
import { GRPC_STATUS } from "../../../src/grpc/terms/status.ts";
import { Visitor } from "../../server/rights/visitor.ts";
import { askHttp } from "../../support/http-ask.ts";
import { CHEAP_LOGINS, withServers } from "../../support/stores.ts";
import { until } from "../../support/wait.ts";

const name = utf8Encode("job");
const WATCH = { requestUnion: { case: "createRequest", value: { key: name } } } as const;
const TRANSPORTS = ["gRPC", "JSON", "WebSocket"] as const;
/** Lease 1 holds the lock `job`. Each call that waits for it has another lease. */
const LASTING = [
  [Watch.method.watch, "watch", WATCH, TRANSPORTS],
  [Election.method.observe, "election/observe", { name }, TRANSPORTS],
  [Lease.method.leaseKeepAlive, "lease/keepalive", { ID: 1n }, ["gRPC", "WebSocket"]],
  [Lock.method.lock, "", { name, lease: 2n }, ["gRPC"]],
  [Election.method.campaign, "", { name, lease: 3n }, ["gRPC"]],
] as const;

for (const hasUsers of [false, true]) {
  test(`a server that is left behind ends every stream and refuses clients, with users ${hasUsers ? "on" : "off"}`, async () => {
    const etcdFlags: string[] = [...CHEAP_LOGINS.etcdFlags];
    await withServers("Synod", { size: 3, byEtcdFlags: true, etcdFlags }, async (servers) => {
      await (hasUsers && servers.enableUsers());
      for (const ID of [1, 2, 3]) {
        await servers.ask(2, "lease/grant", { ID, TTL: 600 });
      }
      await servers.ask(2, "election/campaign", { name: btoa("job"), lease: 1 });
      const visitor = new Visitor(servers.endpoint(2), hasUsers ? { token: servers.token } : {});
      const calls = LASTING.flatMap(([method, route, request, transports]) =>
        transports.map((by) => ({ method, title: `${method.name} by ${by}`, ...visitor.open(by, method, request, `/v3/${route}`) })),
      );
      const queue = { key: utf8Encode("job/"), rangeEnd: utf8Encode("job0"), serializable: true };
      await until("the locks to wait", async () => (await visitor.call(KV.method.range, queue)).count === 3n || null);
      await until("the streams to open", () => calls.every(({ method, heard }) => method.methodKind === "unary" || heard[0]) || null);

      servers.pause(2);
      await Promise.all([servers.kill(0), servers.kill(1)]);
      etcdFlags.push("--force-new-cluster");
      servers.restart(0);
      await until(
        "the new cluster",
        async () => (await askHttp(servers.endpoint(0), "/health", "", { method: "GET" })).status === 200 || null,
      );
      servers.resume(2);

      const endingOf = ({ heard }: (typeof calls)[number]) => heard.find(({ response }) => response === undefined);
      const open = () => calls.flatMap((call) => (endingOf(call) ? [] : call.title));
      await until("each call to end", () => deepEqual(open(), []));
      deepEqual(
        calls.map((call) => [call.title, endingOf(call)?.code]),
        calls.map(({ title }) => [title, GRPC_STATUS.UNAVAILABLE]),
      );
      equal((await visitor.grpc(Watch.method.watch, WATCH)).code, GRPC_STATUS.UNAVAILABLE);
      equal((await visitor.grpc(KV.method.range, queue)).code, GRPC_STATUS.UNAVAILABLE);
      equal((await visitor.grpc(Maintenance.method.snapshot, {})).code, GRPC_STATUS.UNAVAILABLE);
      const probe = await askHttp(servers.endpoint(2), "/livez?verbose", "", { method: "GET" });
      equal(probe.status, 503);
      match(probe.text, /from before a forced recovery/);
      visitor.close();
    });
  });
}
