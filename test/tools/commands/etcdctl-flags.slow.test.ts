// Only in a full run.
/** The flags that etcdctl got in 3.6 and 3.7 have their effect, against a real server. */
import { deepEqual, equal, match } from "node:assert/strict";
import { test } from "node:test";
import { askHttp } from "../../support/http-ask.ts";
import { until } from "../../support/wait.ts";
import { User } from "./user.ts";

const user = await User.create();

async function refusal(words: string, status = 1): Promise<string> {
  const result = await user.run(words);
  equal(result.status, status, result.stderr);
  return result.stderr;
}

test("get filters by revisions", async () => {
  const created = await user.fill({ "f/a": "1", "f/b": "2" });
  const changed = await user.fill({ "f/c": "3", "f/a": "4" });
  for (const [flags, values] of [
    [`--min-mod-rev ${changed}`, "4\n"],
    [`--max-mod-rev ${created}`, "2\n"],
    [`--min-create-rev ${created} --max-create-rev 0`, "2\n3\n"],
    [`--max-create-rev ${created} --min-mod-rev -1`, "4\n2\n"],
  ]) {
    equal(await user.output(`get f/ --prefix --print-value-only ${flags}`), values, flags);
  }
  match(await refusal("get f/ --min-mod-rev 3 --max-mod-rev 2", 128), /--min-mod-rev is above --max-mod-rev/);
});

test("get --stream prints what get prints, and reads it in messages that --max-recv-bytes lets in", async () => {
  await user.fill(Object.fromEntries(Array.from({ length: 20 }, (_, at) => [`s/${at}`, "v".repeat(30_000)])));
  for (const words of ["s/ --prefix", "s/ --prefix --limit 12", "s/ --prefix --count-only", "missing"]) {
    equal(await user.output(`get ${words} -w json --stream --max-recv-bytes 400000`), await user.output(`get ${words} -w json`), words);
  }
  match(await refusal("get s/ --prefix --max-recv-bytes 400000"), /above the limit of 400000 bytes\ntry: a higher --max-recv-bytes/);
  match(await refusal("watch s/ --prefix --rev 1 --max-recv-bytes 1000", 5), /above the limit of 1000 bytes/);
  match(await refusal("get s/ --prefix --stream --order DESCEND"), /try: the same without --stream/);
});

test("a request above --max-request-bytes is not sent", async () => {
  const long = "x".repeat(200);
  for (const words of [`put large ${long}`, `get ${long} --stream`]) {
    match(await refusal(`${words} --max-request-bytes 100`), /was not sent: .* 100 bytes\ntry: a higher --max-request-bytes\n$/);
  }
  equal(await user.db.get("large"), undefined);
  equal(await user.output(`put large ${long} --max-request-bytes 0`), "OK\n");
});

test("make-mirror writes at most --max-txn-ops keys at a time", async () => {
  const before = await user.fill({ "from/a": "1", "from/b": "2", "from/c": "3" });
  using _mirror = user.start(`make-mirror ${user.cluster.endpoints} --prefix from/ --dest-prefix to/ --max-txn-ops 2`);
  await until("the copy", async () => (await user.db.get("to/c")) ?? null);
  equal(await user.db.revision(), before + 2);
});

test("endpoint status and hashkv show the fields of etcd 3.7", async () => {
  const [{ Status }] = JSON.parse(await user.output("endpoint status -w json"));
  deepEqual([Status.storageVersion, Status.dbSizeQuota > 0, Status.downgradeInfo], ["3.7.0", true, {}]);
  match(await user.output("endpoint status -w fields"), /"DBSizeInUse" : [1-9].*"DowngradeEnabled" : false\n/s);
  match(await user.output("endpoint hashkv --rev 3 -w json"), /"hash_revision":3}/);
});

test("--auth-jwt-token logs in, and is not sent to the servers of a context", async () => {
  await user.output("user add root:pw");
  await user.output("auth enable");
  const [endpoint = ""] = user.cluster.endpoints;
  const { token } = JSON.parse((await askHttp(endpoint, "/v3/auth/authenticate", '{"name":"root","password":"pw"}')).text);
  using watch = user.start(`watch secret --rev 1 --auth-jwt-token ${token}`);
  equal(await user.output(`put secret 1 --user root:wrong --auth-jwt-token ${token}`), "OK\n");
  await watch.prints(/PUT\nsecret/);
  const env = { ETCDCTL_AUTH_JWT_TOKEN: token };
  equal(await user.output("get secret --stream", { env }), "secret\n1\n");
  match(await refusal("get secret --auth-jwt-token wrong"), /invalid auth token/);
  match(await refusal("get secret --auth-jwt-token é", 128), /--auth-jwt-token is not a token/);
  await user.output(`context add other --endpoints ${endpoint}`);
  match((await user.run("get secret -c other", { env })).stderr, /user name is empty/);
});
