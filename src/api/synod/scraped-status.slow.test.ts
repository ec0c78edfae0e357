/** The status behind the metrics, in virtual time: it waits for no probe, and still learns that a voter is stuck. */
import { equal, match } from "node:assert/strict";
import { test } from "node:test";
import { TestCluster } from "../../../sim/testing/test-cluster.ts";
import { present } from "../../base/assert.ts";
import { PROBE_MS } from "../../core/server/requests/probe.ts";
import { scrapedStatus } from "./admin-service.ts";

test("scrapes share one probe, and tell of a stuck voter until a probe passes", async () => {
  const cluster = await TestCluster.started(3, { quorum: "majority" });
  const voter = (present(cluster.coordinator(), "there is a coordinator") + 1) % 3;
  const server = cluster.server(voter);
  let probes = 0;
  const probe = (withinMs: number): Promise<string | null> => {
    probes++;
    return server.probe(withinMs);
  };
  const scrape = scrapedStatus({ status: () => server.status(), probe }, { memoryBytes: () => 0, isBreakable: false });
  await cluster.run(1000);
  cluster.lose = (from, _, { kind }) => from === cluster.addresses[voter] && !["ping", "pong", "hello"].includes(kind);
  equal(scrape().stuck, "");
  await cluster.run(PROBE_MS - 1000);
  equal(scrape().stuck, "", "a slow voter is not stuck yet");
  equal(probes, 1);
  await cluster.run(2000);
  match(scrape().stuck ?? "", /has not answered/);
  cluster.lose = () => false;
  await cluster.run(PROBE_MS);
  equal(scrape().stuck, "");
});
