/** A token that was signed with the cluster's secret, when that secret is replaced under a running server. */

import { deepEqual, rejects } from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { Auth, KV } from "../../../src/api/gen/etcd/rpc_pb.ts";
import { spareTokens } from "../../../src/api/rpc/auth/spare-tokens.ts";
import { nodePorts } from "../../../src/api/testing/users-of.ts";
import { GRPC_STATUS } from "../../../src/grpc/terms/status.ts";
import { secretOf } from "../../../src/grpc/tls/secret.ts";
import { startServer } from "../../../src/main/embedded/index.ts";
import { WatchStream } from "../../support/api-client.ts";
import { freePorts, SECRET } from "../../support/processes.ts";
import { until } from "../../support/wait.ts";
import { addUser, under } from "./people.ts";
import { Visitor } from "./visitor.ts";

test("a spare token's watch ends when its secret is removed, and new calls are refused", async (t) => {
  const folder = mkdtempSync(join(tmpdir(), "synod-test-"));
  const [secretFile, next] = [join(folder, "secret"), "07e7".padEnd(64, "0")];
  writeFileSync(secretFile, SECRET, { mode: 0o600 });
  const [myAddr = "", myPaxos = ""] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
  const server = await startServer({ myAddr, myPaxos, secretFile, dataDir: join(folder, "data"), bcryptCost: 4 });
  const secret = secretOf(Buffer.from(SECRET, "hex"));
  const operator = new Visitor(myAddr, { security: { kind: "secret", secrets: [secret] } });
  const visitors = [operator];
  t.after(async () => {
    visitors.forEach((one) => void one.close());
    await server.stop();
    rmSync(folder, { recursive: true });
  });
  await until("the server to serve", () => operator.call(KV.method.range, under("a")));
  await addUser(operator, "root");
  await operator.call(Auth.method.authEnable, {});
  const revision = Number((await operator.call(Auth.method.authStatus, {})).authRevision);
  const token = await spareTokens({ ...nodePorts(), secrets: () => [secret], ttlMs: 0 }).sign({
    name: "root",
    revision,
    endsAtMs: Date.now() + 3_600_000,
  });
  const root = new Visitor(myAddr, { token });
  visitors.push(root);
  const stream = new WatchStream(root.channel, root.metadata);
  stream.send({ requestUnion: { case: "createRequest", value: under("a") } });
  await stream.until("the watcher", ({ created, canceled }) => created && !canceled);

  writeFileSync(secretFile, next);
  const { status, statusMessage } = await stream.ended();
  deepEqual([status, statusMessage], [GRPC_STATUS.UNAVAILABLE, "etcdserver: invalid auth token"]);
  await rejects(root.call(KV.method.range, under("a")), /invalid auth token/);
});
