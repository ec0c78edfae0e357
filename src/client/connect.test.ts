/** `connect()` without endpoints. Every dial leads to a socket file that does not exist, so a server on this machine plays no part. */
import { rejects, throws } from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { temporaryFolder } from "../base/testing/temporary-folder.ts";
import { connect } from "./index.ts";
import { runtime, useRuntime } from "./runtime.ts";

const { dial } = runtime;
const host = `unix://${join(temporaryFolder(), "none")}`;
useRuntime({ ...runtime, dial: (options, ...rest) => dial({ ...options, host, port: 0 }, ...rest) });

test("the error names SYNOD_ENDPOINTS only if nobody has chosen the address", async () => {
  const get = async (endpoints?: string): Promise<unknown> => {
    await using db = connect(endpoints, { timeoutMs: 300 });
    return await db.get("k");
  };
  Object.assign(process.env, { SYNOD_ENDPOINTS: "", ETCDCTL_ENDPOINTS: "" });
  const byDefault = get();
  const byArgument = get("localhost:2379");
  process.env["SYNOD_ENDPOINTS"] = "localhost:2379";
  const plain = { message: /^no connection to 127.0.0.1:2379 \([^()]*\)$/ };
  await Promise.all([
    rejects(byDefault, { code: "connection", message: /^no connection to 127.0.0.1:2379 \(.*\); .* set SYNOD_ENDPOINTS / }),
    rejects(byArgument, plain),
    rejects(get(), plain),
  ]);
});

test("a domain for discovery never leads to the default address, which may be another cluster's", async () => {
  Object.assign(process.env, { SYNOD_ENDPOINTS: "", ETCDCTL_ENDPOINTS: "", ETCDCTL_DISCOVERY_SRV: "db.test" });
  throws(() => connect(), { code: "invalid-argument", message: /^ETCDCTL_DISCOVERY_SRV .* set SYNOD_ENDPOINTS/ });
  await connect("localhost:2379").close();
  process.env["SYNOD_ENDPOINTS"] = "localhost:2379";
  await connect().close();
});
