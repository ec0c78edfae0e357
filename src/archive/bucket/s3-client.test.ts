/** Where requests go, and the answers that a real server does not give on demand. Those come from a script on the loopback interface. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer, type IncomingMessage } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, type TestContext, test } from "node:test";
import { inspect } from "node:util";
import { readAwsSettings } from "./aws-settings.ts";
import { listAll } from "./bucket.ts";
import { openBucket } from "./open.ts";
import { addressOf } from "./s3-address.ts";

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
[services own]\nsqs =\n  endpoint_url = https://sqs.test\ns3 =\n  endpoint_url = https://s3.test\n[profile fips]\nuse_fips_endpoint = true\n`,
);

type Scripted = readonly [status: number, body: string, headers?: Readonly<Record<string, string>>];
const refusal = (status: number, code: string, text = ""): Scripted => [
  status,
  `<Error><Code>${code}</Code><Message>${text}</Message></Error>`,
];
const page = (key: string, more: string): string => `<ListBucketResult><Contents><Key>${key}</Key><Size>1</Size></Contents>${more}`;

/** A bucket whose server gives these answers in turn, and the last one from then on. */
async function scripted(
  t: TestContext,
  answers: readonly Scripted[],
  { signal = new AbortController().signal, variables = {}, url = "s3://b" } = {},
) {
  const asked: IncomingMessage[] = [];
  const server = createServer((request, response) => {
    const [status, body, headers] = answers[Math.min(asked.push(request), answers.length) - 1] ?? assert.fail();
    request.resume().on("end", () => {
      response.writeHead(status, { connection: "close", ...(body === "" ? { etag: '"1"' } : {}), ...headers }).end(body);
    });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close());
  const env = { ...KEYS, ...variables, AWS_ENDPOINT_URL: `http://127.0.0.1:${(server.address() as AddressInfo).port}` };
  return { asked, server, bucket: await openBucket(url, { env, signal }) };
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
    ["bin", {}, "https://bin.s3.eu-west-1.amazonaws.com/"],
    ["b.c", { AWS_REGION: "cn-north-1" }, "https://s3.cn-north-1.amazonaws.com.cn/b.c"],
    ["Old_Name", {}, "https://s3.eu-west-1.amazonaws.com/Old_Name"],
    ["bin", { AWS_REGION: "eusc-de-east-1" }, "https://bin.s3.eusc-de-east-1.amazonaws.eu/"],
    ["bin", { AWS_USE_DUALSTACK_ENDPOINT: "true" }, "https://bin.s3.dualstack.eu-west-1.amazonaws.com/"],
    ["bin", { ...KEYS, AWS_PROFILE: "fips" }, "https://bin.s3-fips.us-east-1.amazonaws.com/"],
    ["bin", { ...KEYS, AWS_PROFILE: "fips", AWS_USE_FIPS_ENDPOINT: "FALSE" }, "https://bin.s3.us-east-1.amazonaws.com/"],
    ["b", { AWS_ENDPOINT_URL: "http://all.test", AWS_ENDPOINT_URL_S3: "http://s3.test:9000/x/" }, "http://s3.test:9000/x/b"],
    ["b.c", { AWS_PROFILE: "a b" }, "https://b.c.s3.test/"],
    ["b", { AWS_PROFILE: "a b", AWS_ENDPOINT_URL: "http://127.0.0.1" }, "http://127.0.0.1/b"],
  ] as const) {
    assert.equal(addressOf(bucket, readAwsSettings({ ...FILES, ...env })).href, url);
  }
});

test("settings that lead to no address are refused with their name", async () => {
  const own = { AWS_ENDPOINT_URL: "http://127.0.0.1:1" };
  for (const [bucket, env, message] of [
    ["bin", { ...own, AWS_USE_FIPS_ENDPOINT: "true" }, /^AWS_USE_FIPS_ENDPOINT .* an endpoint for S3 is set too/],
    ["bin", { ...own, AWS_USE_DUALSTACK_ENDPOINT: "true" }, /^AWS_USE_DUALSTACK_ENDPOINT .* an endpoint for S3 is set too/],
    ["bin", { ...own, AWS_PROFILE: "fips" }, /^use_fips_endpoint in the AWS profile /],
    ["bin", { AWS_USE_FIPS_ENDPOINT: "1" }, /^AWS_USE_FIPS_ENDPOINT must be true or false/],
    ["bin", { AWS_USE_FIPS_ENDPOINT: "true", AWS_REGION: "cn-north-1" }, /no address for S3 in cn-north-1: .*FIPS/],
    ["bin--use1-az4--x-s3", {}, /is a directory bucket/],
  ] as const) {
    await assert.rejects(openBucket(`s3://${bucket}`, { env: { ...FILES, ...KEYS, ...env } }), { exitCode: 128, message, hint: /./ });
  }
});

test("another service's region may have any name, and the one that it names is used", async (t) => {
  const moved: Scripted = [301, "<Error><Code>PermanentRedirect</Code></Error>", { "x-amz-bucket-region": "fips-zone" }];
  const { bucket, asked } = await scripted(t, [moved, [204, ""]], { variables: { AWS_REGION: "my_zone" } });
  await bucket.delete("a");
  assert.deepEqual(
    asked.map(({ headers }) => headers.authorization?.split("/")[2]),
    ["my_zone", "fips-zone"],
  );
});

test("requests have nothing that only AWS understands", async (t) => {
  const { bucket, asked } = await scripted(t, [[200, ""]]);
  await bucket.put("a b", Buffer.alloc(2 ** 22));
  await bucket.get("a b");
  for (const { url, headers } of asked) {
    assert.equal(url, "/b/a%20b");
    assert.doesNotMatch(Object.keys(headers).join(), /checksum|trailer|encoding|expect/);
    assert.match(`${headers["x-amz-content-sha256"]}`, /^[\da-f]{64}$/);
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
  const { bucket, asked } = await scripted(t, [refusal(503, "SlowDown"), [200, "<html>"], [202, ""], [200, ""]]);
  await bucket.put("a", Buffer.from("a"));
  const { headers } = asked[3] ?? assert.fail();
  assert.deepEqual(
    [asked.length, headers["x-amz-security-token"], headers["content-md5"]],
    [4, "hidden-token", "DMF1ucDxtqgxw5niaXcmYQ=="],
  );
});

test("throttling is no refusal, whatever its status", async (t) => {
  const codes = ["ThrottlingException", "RequestLimitExceeded", "SlowDown", "KMS.ThrottlingException", "TooManyRequestsException"];
  const answers = [...codes.map((code) => refusal(400, code)), [429, "<html>"], [200, "whole"]] as const;
  const { bucket } = await scripted(t, answers);
  await assert.rejects(bucket.get("a"), { kind: "unavailable", message: /: TooManyRequestsException$/ });
  assert.equal(`${await bucket.get("a")}`, "whole");
});

test("an object that is cut short is read again", async (t) => {
  const { bucket } = await scripted(t, [
    [200, "wh", { "content-length": "5" }],
    [206, "who"],
    [200, "whole"],
  ]);
  assert.equal(`${await bucket.get("a")}`, "whole");
});

test("an answer that is no list is not taken for an empty one", async (t) => {
  const bodies = ["", "<html><body>Welcome</body></html>", page("a", "</ListBucketResult>")];
  const { bucket } = await scripted(
    t,
    bodies.map((body) => [200, body]),
  );
  assert.deepEqual(await listAll(bucket, ""), [{ name: "a", size: 1 }]);
});

test("a page that points to itself is asked for again, and an escaped path is cut off whole", async (t) => {
  const [more, end] = ["<IsTruncated>true</IsTruncated><NextContinuationToken>t</NextContinuationToken>", "</ListBucketResult>"];
  const bodies = [page("&#x1F600;/a", more), page("&#x1F600;/b", more), page("&#x1F600;/c", "")];
  const { bucket } = await scripted(
    t,
    bodies.map((body) => [200, body + end]),
    { url: "s3://b/😀" },
  );
  assert.deepEqual(
    (await listAll(bucket, "")).map(({ name }) => name),
    ["a", "c"],
  );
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
  const { bucket, server } = await scripted(t, [refusal(500, "InternalError")], { signal: stop.signal });
  server.once("request", () => stop.abort(new Error("stopped")));
  await assert.rejects(bucket.delete("a"), { message: "stopped" });
});
