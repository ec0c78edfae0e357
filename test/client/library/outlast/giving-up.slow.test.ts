/** What a loop reports when it does not outlast a state, on real servers. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { FENCE_ID } from "../../../../src/base/fence.ts";
import { connect } from "../../../../src/client/index.ts";
import { ROOT, synod } from "../../../support/processes.ts";
import { withServers } from "../../../support/stores.ts";
import { PATIENCE_MS, until, within } from "../../../support/wait.ts";
import { RENEWED_CERTIFICATE } from "./states.ts";

const pemPath = (name: string): string => join(ROOT, "src/grpc/testdata", `${name}.pem`);

test("a wrong certificate fails a loop at its start, also if the last server is silent", () =>
  withServers("Synod", RENEWED_CERTIFICATE.servers ?? {}, async (servers) => {
    const silent = await servers.relay();
    silent.delayMs = PATIENCE_MS;
    const tls = { ca: readFileSync(pemPath("other"), "utf8") };
    await using db = connect([servers.endpoint(0), silent.endpoint], { tls, dialTimeoutMs: 1000, observe: () => {} });
    await assert.rejects(within("the lock to fail", db.lock("name")), { code: "connection", message: /certificate/ });
  }));

test("a lock that times out under a fence names the fence, and no holder", () =>
  withServers("Synod", {}, async (servers) => {
    await using db = connect(servers.endpoints, { observe: () => {} });
    await servers.ask(0, "maintenance/alarm", { action: "ACTIVATE", alarm: "CORRUPT", memberID: String(FENCE_ID) });
    // On a busy machine the time can be up before the first answer.
    await until("the fence to be named", async () => {
      await assert.rejects(db.lock("name", { timeoutMs: 300 }), { code: "timeout", message: /^timed out waiting for 'name': .*is fenced/ });
      return true;
    });
  }));

test("synod watch exits with 5 if the servers refuse its certificate", () =>
  withServers("Synod", RENEWED_CERTIFICATE.servers ?? {}, async (servers) => {
    const files = ["--cacert", pemPath("ca"), "--cert", pemPath("other"), "--key", pemPath("other-key")];
    const { status, stderr } = await synod(["watch", "key", `--endpoints=https://${servers.endpoint(0)}`, ...files]);
    assert.equal(status, 5, stderr);
    assert.match(stderr, /Your certificate was signed by/);
  }));
