/** Which failures the wait for a starting store outlasts, and what ends it. */
import { equal, rejects, throws } from "node:assert/strict";
import { test } from "node:test";
import type { Metadata } from "../../grpc/terms/metadata.ts";
import { GRPC_STATUS } from "../../grpc/terms/status.ts";
import { REFUSED } from "../../grpc/tls/reasons.ts";
import { connect } from "../connect.ts";
import { StoreError } from "../error.ts";
import { freePort } from "../testing/fake-server.ts";
import { NEVER } from "../waiting.ts";
import { fromCallStatus } from "./call-error.ts";
import { StartWait } from "./start-wait.ts";

const FOR_EVER = { waitForStartMs: NEVER };
const ABSENT = new StoreError("absent", { code: "connection" });

function failing(...errors: StoreError[]): () => Promise<string> {
  return () => (errors.length === 0 ? Promise.resolve("done") : Promise.reject(errors.shift()));
}

test("it waits for a server and for its quorum, but only until the first success", async () => {
  const wait = new StartWait(FOR_EVER);
  equal(await wait.run(failing(ABSENT, new StoreError("no quorum", { code: "unavailable" }))), "done");
  await rejects(wait.run(failing(ABSENT)), ABSENT);
});

for (const error of [
  new StoreError("a write that may have been applied", { code: "connection", outcome: "unknown" }),
  new StoreError("a refused certificate", { code: "connection" }, { code: REFUSED.other }),
  new StoreError("a wrong password", { code: "unauthenticated" }),
]) {
  test(`${error.message} is not tried again`, () => rejects(new StartWait(FOR_EVER).run(failing(error)), error));
}

test("a command waits for a server whose code says that it starts, and reads the text only without a code", async () => {
  const run = (statusMessage: string, ...code: Metadata): Promise<string> => {
    const trailers: Metadata = [["synod-outcome", "not-applied"], ...code];
    const error = fromCallStatus({ ending: "answered", status: GRPC_STATUS.UNAVAILABLE, statusMessage, trailers }, "a:1");
    return new StartWait({ ...FOR_EVER, failsFast: true }).run(failing(error));
  };
  equal(await run("This server loads its snapshot of slot 7.", ["synod-code", "starting"]), "done");
  equal(await run("This server is starting."), "done");
  await rejects(run("This server is starting.", ["synod-code", "of-a-later-release"]), { code: "unavailable" });
});

test("its limit, a call's timeout, a signal and close each end it", async () => {
  const nobody = `127.0.0.1:${await freePort()}`;
  throws(() => connect(nobody, { waitForStartMs: -1 }), /waitForStartMs is -1/);
  await rejects(connect(nobody, { waitForStartMs: 200 }).live(), { code: "connection" });
  const db = connect(nobody, FOR_EVER);
  const closed = rejects(db.live(), { code: "cancelled" });
  await rejects(db.get("a", { timeoutMs: 200 }), { code: "connection" });
  await rejects(db.get("a", { signal: AbortSignal.timeout(50) }), { name: "TimeoutError" });
  await Promise.all([db.close(), closed]);
});
