/** Where requests go, and the answers that a real server does not give on demand. Those come from a script on the loopback interface. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer, type IncomingHttpHeaders } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, type TestContext, test } from "node:test";
import { inspect } from "node:util";
import { readAwsSettings } from "./aws-settings.js";
import { listAll } from "./bucket.js";
import { openBucket } from "./open.js";
import { urlOf } from "./s3-client.js";

const HOME = mkdtempSync(join(tmpdir(), "synod-aws-"));
after(() => rmSync(HOME, { recursive: true }));
const KEYS = {
  HOME,
  AWS_EC2_METADATA_DISABLED: "true",
  AWS_ACCESS_KEY_ID: "hidden-id",
  AWS_SECRET_ACCESS_KEY: "hidden-key\n",
  AWS_SESSION_TOKEN: "hidden-token",
};
const FILES = {
  HOME,
  AWS_EC2_METADATA_DISABLED: "true",
  AWS_CONFIG_FILE: "~/config",
  AWS_SHARED_CREDENTIALS_FILE: join(HOME, "credentials"),
};
writeFileSync(
  join(HOME, "credentials"),
  "\ufeff[default]\r\naws_access_key_id=id\r\naws_secret_access_key=key\r\n[a b]\r\nAWS_ACCESS_KEY_ID = other ; old\r\naws_secret_access_key = a=#b\r\n",
);
writeFileSync(
  join(HOME, "config"),
  `[default]\nregion = eu-west-1\n[profile "a b"]\ns3 =\n  addressing_style = virtual\nservices = own
[services own]\nsqs =\n  endpoint_url = https://sqs.test\ns3 =\n  endpoint_url = https://s3.test\n`,
);

type Scripted = readonly [status: number, body: string];
const refusal = (status: number, code: string, text = ""): Scripted => [
  status,
  `<Error><Code>${code}</Code><Message>${text}</Message></Error>`,
];
const page = (key: string, more: string): string => `<ListBucketResult><Contents><Key>${key}</Key><Size>1</Size></Contents>${more}`;

/** A bucket whose server gives these answers in turn, and the last one from then on. */
async function scripted(t: TestContext, answers: readonly Scripted[], signal = new AbortController().signal) {
  const asked: IncomingHttpHeaders[] = [];
  const server = createServer((request, response) => {
    const [status, body] = answers[Math.min(asked.push(request.headers), answers.length) - 1] ?? assert.fail();
    response.writeHead(status, { connection: "close", ...(body === "" ? { etag: '"1"' } : {}) }).end(body);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close());
  const env = { ...KEYS, AWS_ENDPOINT_URL: `http://127.0.0.1:${(server.address() as AddressInfo).port}` };
  return { asked, server, bucket: await openBucket("s3://b", { env, signal }) };
}

test("variables beat the profile, and keys come from one place only", () => {
  const keysOf = (env: Record<string, string>) => {
    const { credentials, region } = readAwsSettings({ ...FILES, ...env });
    return [...Object.values(credentials).slice(1), region];
  };
  assert.deepEqual(keysOf({}), ["id", "key", "", "eu-west-1"]);
  assert.deepEqual(keysOf({ AWS_PROFILE: "a b", AWS_SESSION_TOKEN: "stray" }), ["other", "a=#b", "", "us-east-1"]);
  assert.deepEqual(keysOf({ ...KEYS, AWS_DEFAULT_REGION: "auto" }), ["hidden-id", "hidden-key", "hidden-token", "auto"]);
  assert.throws(() => keysOf({ AWS_ACCESS_KEY_ID: "half" }), /no secret access key/);
  assert.throws(() => keysOf({ AWS_PROFILE: "none" }), /no AWS profile 'none'/);
});

test("the address follows the region, the endpoint and the bucket's name", () => {
  for (const [bucket, env, url] of [
    ["b", {}, "https://b.s3.eu-west-1.amazonaws.com/a%20b/c"],
    ["b.c", { AWS_REGION: "cn-north-1" }, "https://s3.cn-north-1.amazonaws.com.cn/b.c/a%20b/c"],
    ["b", { AWS_ENDPOINT_URL: "http://all.test", AWS_ENDPOINT_URL_S3: "http://s3.test:9000/x/" }, "http://s3.test:9000/x/b/a%20b/c"],
    ["b", { AWS_PROFILE: "a b" }, "https://b.s3.test/a%20b/c"],
    ["b", { AWS_PROFILE: "a b", AWS_ENDPOINT_URL: "http://127.0.0.1" }, "http://127.0.0.1/b/a%20b/c"],
  ] as const) {
    assert.equal(urlOf(bucket, { key: "a b/c" }, readAwsSettings({ ...FILES, ...env })).href, url);
  }
});

test("a wrong address or setting is refused, and not quoted", async () => {
  const urls = [
    "s3://id:hidden/x@b/p",
    "s3://hidden@b",
    "s3://b?key=hidden",
    "https://id:hidden@host/b",
    "s3:/b",
    "s3://",
    "s3://b/../c",
    "",
  ];
  const settings = [
    { AWS_ENDPOINT_URL: "http://id:hidden@host" },
    { AWS_ENDPOINT_URL: "host:9000" },
    { AWS_SESSION_TOKEN: "hidden\nx" },
    { HTTPS_PROXY: "socks5://id:hidden@host" },
    { SYNOD_S3_SSE: "hidden" },
    { SYNOD_S3_SSE: "AES256", SYNOD_S3_SSE_KMS_KEY_ID: "hidden" },
    { AWS_ACCESS_KEY_ID: "", AWS_SECRET_ACCESS_KEY: "", AWS_WEB_IDENTITY_TOKEN_FILE: "hidden" },
  ];
  for (const [url, env] of [...urls.map((url) => [url, {}] as const), ...settings.map((env) => ["s3://b", env] as const)]) {
    await assert.rejects(
      openBucket(url, { env: { ...KEYS, ...env } }),
      (error) => /exitCode: 128/.test(inspect(error)) && !/hidden/.test(inspect(error)),
    );
  }
});

test("a write is repeated until S3 itself confirms it", async (t) => {
  const { bucket, asked } = await scripted(t, [refusal(503, "SlowDown"), [200, "<html>"], [200, ""]]);
  await bucket.put("a", Buffer.from("a"));
  assert.equal(asked.length, 3);
  assert.deepEqual([asked[2]?.["x-amz-security-token"], asked[2]?.["content-md5"]], ["hidden-token", "DMF1ucDxtqgxw5niaXcmYQ=="]);
});

test("a list that is cut short is not taken for the whole", async (t) => {
  const end = (isTruncated: boolean): string => `<IsTruncated>${isTruncated}</IsTruncated></ListBucketResult>`;
  const { bucket } = await scripted(
    t,
    [page("cut", ""), page("no token", end(true)), page("&#x41;&#66;&amp;lt;", end(false))].map((body) => [200, body]),
  );
  assert.deepEqual(await listAll(bucket, ""), [{ name: "AB&lt;", size: 1 }]);
});

test("names out of order are refused, within a page and across pages", async (t) => {
  const [more, end] = ["<IsTruncated>true</IsTruncated><NextContinuationToken>t</NextContinuationToken>", "</ListBucketResult>"];
  const listed = async (...bodies: readonly string[]) => {
    const answers = bodies.map((body): Scripted => [200, body + end]);
    return listAll((await scripted(t, answers)).bucket, "");
  };
  const refused = { kind: "refused", message: /does not list names in order/, hint: /general purpose bucket/ };
  await assert.rejects(listed(page("b", more), page("a", "")), refused);
  await assert.rejects(listed(page("b", "<Contents><Key>a</Key><Size>1</Size></Contents>")), refused);
  assert.equal((await listed(page("\uffe5", more), page("😀", ""))).length, 2, "the order is that of UTF-8");
});

test("a refusal is final, and shows no credential; only S3's own 404 means that there is no object", async (t) => {
  const { bucket, asked } = await scripted(t, [refusal(400, "ExpiredToken", "hidden-id hidden-token"), [404, "Not Found"]]);
  await assert.rejects(bucket.get("a"), { message: /: ExpiredToken: \*\*\* \*\*\*$/, hint: /new credentials/ });
  await assert.rejects(bucket.get("a"), /HTTP 404/);
  assert.equal(asked.length, 2);
});

test("a lock, a limit of versions and a missing feature are refusals, and are asked once", async (t) => {
  for (const [status, code, hint] of [
    [403, "RetentionPolicyNotMet", /--keep/],
    [409, "ObjectLockedByBucketPolicy", /--keep/],
    [400, "MaxVersionsExceeded", /lifecycle rule/],
    [501, "NotImplemented", undefined],
  ] as const) {
    const { bucket, asked } = await scripted(t, [refusal(status, code)]);
    await assert.rejects(bucket.put("a", Buffer.from("a")), { kind: "refused", hint });
    await assert.rejects(bucket.delete("a"), { kind: "refused", hint });
    assert.equal(asked.length, 2);
  }
});

test("a signal ends a call", async (t) => {
  const stop = new AbortController();
  const { bucket, server } = await scripted(t, [refusal(500, "InternalError")], stop.signal);
  server.once("request", () => stop.abort(new Error("stopped")));
  await assert.rejects(bucket.delete("a"), { message: "stopped" });
});
