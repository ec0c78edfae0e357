// Only in a full run.
/** The ports that embedded servers choose, on a network with so few free ports that an unchecked choice would soon be one that is needed. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { startCluster, startServer } from "../../../src/main/embedded/index.ts";
import { networkTest } from "../../support/own-network.ts";

const ROUNDS = 4;

const withFewPorts = (title: string, body: () => Promise<void>) =>
  networkTest(import.meta.url, title, 120_000, () => {
    execFileSync("ip", ["link", "set", "lo", "up"]);
    writeFileSync("/proc/sys/net/ipv4/ip_local_port_range", "40000 40031");
    writeFileSync("/proc/sys/net/ipv4/tcp_max_tw_buckets", "0"); // the system would avoid the ports of closed connections
    return body();
  });

await withFewPorts("an embedded server chooses no port that its options name", async () => {
  for (let port = 40001; port < 40016; port += 2) {
    const address = `127.0.0.1:${port}`;
    for (let round = 0; round < ROUNDS; round++) {
      await using server = await startServer({ inMemory: true, [round % 2 === 0 ? "myAddr" : "myPaxos"]: address });
      assert.equal(round % 2 === 0 ? server.endpoint : server.peerAddress, address);
    }
  }
});

await withFewPorts("restarted embedded servers choose no port of a member, also of one that is stopped", async () => {
  const options = { dataDir: join(tmpdir(), "three"), segmentBytes: "4MiB", requestTimeoutMs: 50 };
  const first = await startCluster(3, { ...options, requestTimeoutMs: 30_000 });
  const members = first.servers.map(({ peerAddress }) => peerAddress);
  await first.stop();
  for (let round = 0; round < ROUNDS; round++) {
    const alone = await startServer({ ...options, dataDir: join(options.dataDir, "server-1") });
    await alone.stop();
    assert.ok(!members.includes(alone.endpoint), `${alone.endpoint} is the address of a member`);
    await using again = await startCluster(3, options);
    assert.deepEqual(
      again.servers.map(({ peerAddress }) => peerAddress),
      members,
    );
  }
});
