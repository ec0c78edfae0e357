// Only in a full run.
/** A password in the wrong place is not printed: by the library, an embedded server, any setting, or a command. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { inspect } from "node:util";
import { connect } from "../../../src/client/index.ts";
import { startServer } from "../../../src/main/embedded/index.ts";
import { resolveServerConfig } from "../../../src/main/settings/server-config.ts";
import { SETTINGS, variableOf } from "../../../src/main/settings/settings.ts";
import { ETCD_FLAGS } from "../../../src/main/settings/sources/etcd/flags.ts";
import { readSources } from "../../../src/main/settings/sources/read-sources.ts";
import { synod } from "../../support/processes.ts";

const PARTS = /open7|sesame/;
const URL = "http://root:open7sesame@127.0.0.1:1";
const ADDRESSES = [URL, "root:open7sesame@127.0.0.1:1", ...[..."@, /:"].map((mark) => `https://root:open7${mark}sesame@localhost`)];

const whole = (value: unknown): string => inspect(value, { depth: null, showHidden: true });

function isDiscreet(error: unknown): true {
  assert.doesNotMatch(whole(error), PARTS);
  return true;
}

test("the libraries", async () => {
  assert.throws(() => connect(URL), /'http:\/\/\*\*\*@127.0.0.1:1' has a user or a password in it/);
  for (const address of ADDRESSES) {
    assert.throws(() => connect(address), isDiscreet);
    assert.throws(() => connect("127.0.0.1:1", address as never), isDiscreet);
    await assert.rejects(startServer({ inMemory: true, join: [address] }), isDiscreet);
  }
  await using server = await startServer({ inMemory: true, rootPassword: "right", bcryptCost: 4 });
  await using db = connect(server.endpoint, { login: { user: "root", password: "open7sesame" } });
  await assert.rejects(db.get("a"), isDiscreet);
  isDiscreet(db);
});

test("the errors and warnings of every setting, and of every flag of etcd", () => {
  const said = (environment: Record<string, string>): unknown => {
    try {
      const sources = readSources(undefined, {}, { ETCD_NAME: "a", ...environment });
      return [sources.notes, resolveServerConfig({ ...sources, version: "0", workingDir: "/nowhere" }).config.warnings];
    } catch (error) {
      return error;
    }
  };
  assert.ok(Array.isArray(said({})));
  const names = [...SETTINGS.map(variableOf), ...ETCD_FLAGS.map(({ name }) => `ETCD_${name.toUpperCase().replaceAll("-", "_")}`)];
  const cases = [
    ...names.flatMap((name) =>
      (/URLS|LISTEN|ADDR|PAXOS|JOIN|REPLICA|PROXY/.test(name) ? ADDRESSES : [URL]).map((text) => ({ [name]: text })),
    ),
    ...ADDRESSES.map((address) => ({ ETCD_INITIAL_CLUSTER: `a=${address}` })),
    { ETCD_DISCOVERY_PASSWORD: "sesame" },
    { ETCD_DISCOVERY_USER: "root:sesame" },
    { SYNOD_ROOT_PASWORD: "sesame" },
  ];
  assert.deepEqual(
    cases.flatMap((one) =>
      whole(said(one))
        .split("\n")
        .filter((line) => PARTS.test(line)),
    ),
    [],
  );
});

test("the commands", async (t) => {
  await using server = await startServer({ inMemory: true, rootPassword: "right", bcryptCost: 4 });
  const env = {
    SYNOD_ENDPOINTS: server.endpoint,
    AWS_ENDPOINT_URL: `http://${server.endpoint}`,
    AWS_ACCESS_KEY_ID: "id",
    AWS_SECRET_ACCESS_KEY: "sesame",
  };
  const lines = [
    "get a --endpoints http://root:open7,sesame@localhost -w json",
    "get a --user root:sesame --debug",
    "get a --user root:sesame --password open7",
    "get a --pasword=sesame",
    "--usr root:sesame get a",
    "--pasword sesame get a",
    "user passwd ada:sesame --user root:right --interactive=false",
    "user add root:sesame --user root:right",
    `member add b --peer-urls ${URL} --user root:right`,
    `make-mirror ${URL}`,
    `config show --my-addr ${URL}`,
    `config show my_addr:${URL}`,
    "config show root_password:'sesame'",
    "config show --root-password=sesame",
    "archive list s3://id:sesame@bucket/path",
  ];
  for (const line of lines) {
    await t.test(line, async () => {
      const { status, stdout, stderr } = await synod(line.split(" "), { env, input: "open7\n" });
      assert.notEqual(status, 0);
      assert.doesNotMatch(stdout + stderr, PARTS);
    });
  }
});
