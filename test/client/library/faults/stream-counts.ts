/** Watch streams as a server of Synod or etcd counts them. */
import assert from "node:assert/strict";
import { askHttp, type HttpAsk } from "../../../support/http-ask.ts";

export async function watchStreamsAt(endpoint: string, tls: Pick<HttpAsk, "ca"> = {}) {
  const { text } = await askHttp(endpoint, "/metrics", "", { method: "GET", ...tls });
  const metric = (name: string): number => Number(new RegExp(`^${name} (.+)$`, "m").exec(text)?.[1] ?? assert.fail(`no metric ${name}`));
  return {
    begun: metric('grpc_server_started_total{.*grpc_method="Watch".*}'),
    open: metric("etcd_debugging_mvcc_watch_stream_total"),
    watchers: metric("etcd_debugging_mvcc_watcher_total"),
  };
}
