// Only in a full run.
/** The built command behind a real proxy, Tinyproxy with a login. S3 and the sources of roles are a stand-in. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { type AddressInfo, connect, createServer } from "node:net";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { openBucket } from "../../../src/archive/bucket/open.ts";
import { freePorts, startLogged, synod } from "../../support/processes.ts";
import { until, within } from "../../support/wait.ts";
import { FakeAws, SECRETS } from "./fake-aws.ts";

const skip = spawnSync("tinyproxy", ["-v"]).status !== 0 && "tinyproxy is not installed (Debian: tinyproxy-bin)";
const KEYS = { AWS_ACCESS_KEY_ID: "id", AWS_SECRET_ACCESS_KEY: "hidden-key" };

async function stageFor(t: TestContext, hosts?: readonly string[]) {
  const aws = await FakeAws.start(t, hosts);
  const [port = 0] = await freePorts(1);
  const config = aws.file("proxy.conf", `Port ${port}\nListen 127.0.0.1\nBasicAuth user hidden-word\nLogLevel Connect\n`);
  const log = join(aws.folder, "proxy.log");
  const child = startLogged(["tinyproxy", "-d", "-c", config], log);
  t.after(() => child.kill("SIGKILL"));
  await until("the proxy", () => {
    const socket = connect(port, "127.0.0.1");
    return once(socket, "connect").finally(() => socket.destroy());
  });
  return {
    aws,
    proxy: `http://user:hidden%2Dword@localhost:${port}`,
    /** The request lines that the proxy has seen. */
    seen: () => readFileSync(log, "utf8").match(/(?<=Request \(file descriptor \d+\): ).*/g) ?? [],
    /** Gives what it prints. With DEBUG, the proxy's library prints all that it knows. */
    async list(env: Record<string, string>): Promise<string> {
      const { stderr } = await synod(["archive", "list", "s3://b"], { env: { ...aws.env, DEBUG: "*", ...env } });
      assert.doesNotMatch(stderr, SECRETS);
      assert.ok(!stderr.includes(btoa("user:hidden-word")));
      return stderr;
    },
  };
}

test("HTTP_PROXY carries the requests to S3 and STS, unless NO_PROXY names the host", { skip }, async (t) => {
  const { aws, proxy, seen, list } = await stageFor(t);
  await list({ ...KEYS, HTTP_PROXY: proxy, no_proxy: "example.test,127.0.0.0/8" });
  await list({ ...KEYS, HTTPS_PROXY: proxy });
  assert.deepEqual([aws.keyAt("s3"), seen()], ["id", []]);
  aws.asked.length = 0;
  const printed = await list({ ...aws.webIdentity, http_proxy: proxy });
  assert.equal(aws.keyAt("s3"), "sts-1", printed);
  assert.ok(aws.asked.every(({ headers }) => headers.via?.includes("tinyproxy") && headers["proxy-authorization"] === undefined));
});

test("HTTPS_PROXY tunnels to S3 and STS, with the certificates of AWS_CA_BUNDLE", { skip }, async (t) => {
  const { aws, proxy, seen, list } = await stageFor(t, ["127.0.0.1"]);
  const printed = await list({ ...aws.webIdentity, HTTPS_PROXY: proxy });
  assert.equal(aws.keyAt("s3"), "sts-1", printed);
  assert.deepEqual(seen(), Array(aws.asked.length).fill(`CONNECT ${new URL(aws.origin).host} HTTP/1.1`));
  const bucket = await openBucket("s3://b", { env: { ...aws.env, ...KEYS, HTTPS_PROXY: proxy } });
  await bucket.put("large", Buffer.alloc(2 ** 23));
  assert.equal(aws.asked.at(-1)?.body.length, 2 ** 23);
});

test("a certificate for the proxy's name does not pass for that of S3", { skip }, async (t) => {
  const { aws, proxy, list } = await stageFor(t, ["localhost"]);
  assert.match(await list({ ...KEYS, HTTPS_PROXY: proxy }), /ERR_TLS_CERT_ALTNAME_INVALID/);
  assert.deepEqual(aws.asked, []);
});

test("the endpoints of a container and an instance are asked directly", { skip }, async (t) => {
  const { aws, proxy, list } = await stageFor(t);
  await list({ HTTP_PROXY: proxy, AWS_CONTAINER_CREDENTIALS_FULL_URI: `${aws.origin}/container` });
  await list({ HTTP_PROXY: proxy, AWS_EC2_METADATA_DISABLED: "false" });
  const routes = new Set(aws.asked.map(({ service, headers }) => `${service} ${headers.via === undefined ? "direct" : "by proxy"}`));
  assert.deepEqual([...routes].sort(), ["container direct", "instance direct", "s3 by proxy"]);
});

for (const hosts of [undefined, ["127.0.0.1"]]) {
  test(`a missing or wrong login names the proxy, and not the password (${hosts ? "https" : "http"})`, { skip }, async (t) => {
    const { aws, proxy, list } = await stageFor(t, hosts);
    const through = (address: string) => ({ HTTP_PROXY: address, HTTPS_PROXY: address });
    const { host } = new URL(proxy);
    for (const address of [host, `user:hidden-wrong@${host}`]) {
      assert.match(
        await list({ ...KEYS, ...through(address) }),
        /through the proxy http:\/\/localhost:\d+: HTTP 40[17]\ntry: the proxy's login/,
      );
    }
    assert.match(await list({ ...aws.webIdentity, ...through(host) }), /web identity role: HTTP 407\ntry: the proxy's login/);
    assert.deepEqual(aws.asked, []);
  });
}

test("a proxy that asks for a login and resets the connection is named too", async (t) => {
  const proxy = createServer((socket) =>
    socket.once("data", () => socket.write("HTTP/1.1 407 Login\r\nContent-Length: 99\r\n\r\n<html>", () => socket.resetAndDestroy())),
  );
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  t.after(() => proxy.close());
  const aws = await FakeAws.start(t);
  const env = { ...aws.env, ...aws.webIdentity, HTTP_PROXY: `127.0.0.1:${(proxy.address() as AddressInfo).port}` };
  assert.match((await synod(["archive", "list", "s3://b"], { env })).stderr, /HTTP 407\ntry: the proxy's login/);
});

test("the region, FIPS and dual-stack choose the hosts of S3 and STS", async (t) => {
  const [aws, asked] = [await FakeAws.start(t), new Set<string>()];
  // It forwards nothing, so no request and no name reaches the network.
  const proxy = createServer((socket) =>
    socket.once("data", (bytes) => {
      asked.add(bytes.toString().split(" ")[1] ?? "");
      socket.end("HTTP/1.1 403 Forbidden\r\nContent-Length: 0\r\n\r\n");
    }),
  );
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  t.after(() => proxy.close());
  const address = `127.0.0.1:${(proxy.address() as AddressInfo).port}`;
  for (const [settings, s3, sts] of [
    [{ AWS_REGION: "eusc-de-east-1" }, "archive.s3.eusc-de-east-1.amazonaws.eu", "sts.eusc-de-east-1.amazonaws.eu"],
    [{ AWS_USE_FIPS_ENDPOINT: "True" }, "archive.s3-fips.us-east-1.amazonaws.com", "sts-fips.us-east-1.amazonaws.com"],
    [{ AWS_USE_DUALSTACK_ENDPOINT: "true" }, "archive.s3.dualstack.us-east-1.amazonaws.com", "sts.us-east-1.api.aws"],
  ] as const) {
    asked.clear();
    for (const credentials of [KEYS, aws.webIdentity]) {
      const env = { ...aws.env, AWS_ENDPOINT_URL: "", HTTP_PROXY: address, HTTPS_PROXY: address, ...settings, ...credentials };
      await synod(["archive", "list", "s3://archive"], { env });
    }
    assert.deepEqual([...asked], [`${s3}:443`, `${sts}:443`]);
  }
});

test("a signal ends the wait for a proxy that does not answer, and closes the connection", async (t) => {
  const [aws, stop, silent] = [await FakeAws.start(t, ["127.0.0.1"]), new AbortController(), createServer()];
  await once(silent.listen(0, "127.0.0.1"), "listening");
  t.after(() => silent.close());
  const env = { ...aws.env, ...KEYS, HTTPS_PROXY: `127.0.0.1:${(silent.address() as AddressInfo).port}` };
  const listed = (await openBucket("s3://b", { env, signal: stop.signal })).folders();
  const [socket] = await once(silent, "connection");
  await once(socket, "data");
  stop.abort(new Error("stopped"));
  await within("the call's end", Promise.all([assert.rejects(listed, { message: "stopped" }), once(socket, "close")]), 20_000);
});
