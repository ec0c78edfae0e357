// Only in a full run.
/**
 * Roles, from a stand-in for AWS. Each source is tried with the built command, whose libraries are bundled; renewals in this process.
 * The metadata service is turned on only together with the stand-in's address.
 */
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { existsSync, mkdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { inspect } from "node:util";
import { type Bucket, openBucket } from "../../../src/archive/bucket/open.ts";
import { synod } from "../../support/processes.ts";
import { until, within } from "../../support/wait.ts";
import { FakeAws, HOUR_MS, SECRETS, WEB_TOKEN } from "./fake-aws.ts";

type Variables = Record<string, string>;
const INSTANCE = { AWS_EC2_METADATA_DISABLED: "false" };
const ROLE = "role_arn = arn:aws:iam::123456789012:role/archiver";
const profile = (aws: FakeAws, ...lines: readonly string[]): Variables => ({
  AWS_CONFIG_FILE: aws.file("config", ["[profile backup]", ...lines].join("\n")),
  AWS_PROFILE: "backup",
});
const container = (aws: FakeAws): Variables => ({
  AWS_CONTAINER_CREDENTIALS_FULL_URI: `${aws.origin}/container`,
  AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE: aws.file("pod-token", WEB_TOKEN),
});
const program = (aws: FakeAws, id: string): Variables =>
  profile(aws, `credential_process = cat ${aws.file("keys", JSON.stringify({ Version: 1, AccessKeyId: id, SecretAccessKey: "hidden" }))}`);
const s3Error = (code: string): string => `<Error><Code>${code}</Code></Error>`;
const stsError = (code: string, text: string): string =>
  `<ErrorResponse><Error><Code>${code}</Code><Message>${text}</Message></Error></ErrorResponse>`;

function singleSignOn(aws: FakeAws, lifetimeMs: number): Variables {
  mkdirSync(join(aws.folder, ".aws/sso/cache"), { recursive: true });
  const login = { accessToken: "hidden-login", expiresAt: new Date(Date.now() + lifetimeMs) };
  aws.file(`.aws/sso/cache/${createHash("sha1").update("company").digest("hex")}.json`, JSON.stringify(login));
  const session = ["[sso-session company]", "sso_region = eu-west-1", `sso_start_url = ${aws.origin}/start`];
  return profile(aws, "sso_session = company", "sso_account_id = 123456789012", "sso_role_name = archiver", ...session);
}

/** AWS's library reads this process's variables, so they are replaced for the test. */
function openHere(t: TestContext, aws: FakeAws, variables: Variables, signal = new AbortController().signal): Promise<Bucket> {
  const before = process.env;
  process.env = { PATH: before["PATH"], ...aws.env, ...variables };
  t.after(() => {
    process.env = before;
  });
  return openBucket("s3://b", { signal });
}

const SOURCES: ReadonlyArray<readonly [title: string, key: string, variables: (aws: FakeAws) => Variables]> = [
  ["a web identity", "sts-1", (aws) => aws.webIdentity],
  ["a web identity in a profile", "sts-1", (aws) => profile(aws, ROLE, `web_identity_token_file = ${aws.file("token", WEB_TOKEN)}`)],
  ["a container", "container-1", container],
  ["an instance", "instance-1", (aws) => ({ ...profile(aws, "region = eu-west-1"), ...INSTANCE })],
  ["a credential_process", "program", (aws) => program(aws, "program")],
  [
    "an assumed role",
    "sts-1",
    (aws) => profile(aws, ROLE, "source_profile = backup", "aws_access_key_id = a", "aws_secret_access_key = b"),
  ],
  ["single sign-on", "sso-1", (aws) => singleSignOn(aws, HOUR_MS)],
  [
    "the variables, before any role",
    "variable",
    (aws) => ({ ...aws.webIdentity, ...program(aws, "program"), AWS_ACCESS_KEY_ID: "variable", AWS_SECRET_ACCESS_KEY: "hidden" }),
  ],
];

for (const [title, key, variables] of SOURCES) {
  test(`the command takes its keys from ${title}`, async (t) => {
    const aws = await FakeAws.start(t);
    const { stderr } = await synod(["archive", "list", "s3://b"], { env: { ...aws.env, ...variables(aws) } });
    assert.equal(aws.keyAt("s3"), key, stderr);
    assert.equal(aws.askedOf("s3")[0]?.headers["x-amz-security-token"], key.endsWith("-1") ? "hidden-token" : undefined);
    assert.match(stderr, /^Error: [^\n]*\n(try: .*\n)?$/, "the archive is empty, and the library prints nothing");
  });
}

test("without keys or a role the command says what to set, and asks nobody", async (t) => {
  const aws = await FakeAws.start(t);
  const { status, stderr } = await synod(["archive", "list", "s3://b"], { env: aws.env });
  assert.match(stderr, /S3 needs credentials.*\ntry: setting AWS_ACCESS_KEY_ID/);
  assert.deepEqual([status, aws.asked], [128, []]);
});

test("the defaults mode `auto` does not make the command ask the metadata service", async (t) => {
  const aws = await FakeAws.start(t);
  const env = { ...aws.env, ...aws.webIdentity, ...INSTANCE, AWS_DEFAULTS_MODE: "auto", AWS_REGION: "eu-west-1" };
  const { stderr } = await synod(["archive", "list", "s3://b"], { env });
  assert.deepEqual([aws.keyAt("s3"), aws.askedOf("instance")], ["sts-1", []], stderr);
});

for (const [service, variables] of [
  ["sts", (aws: FakeAws) => aws.webIdentity],
  ["container", container],
  ["instance", () => INSTANCE],
] as const) {
  test(`keys from ${service} are kept while they last, and renewed before they expire`, async (t) => {
    const aws = await FakeAws.start(t);
    const bucket = await openHere(t, aws, variables(aws));
    t.mock.timers.enable({ apis: ["Date"], now: Date.now() });
    await Promise.all([bucket.folders(), bucket.folders()]);
    t.mock.timers.tick(HOUR_MS / 2);
    await bucket.folders();
    assert.equal(aws.keyAt("s3"), `${service}-1`);
    aws.file("token", "rotated");
    t.mock.timers.tick(HOUR_MS / 2 - 30_000);
    await until("new keys", async () => (await bucket.folders()) && (aws.keyAt("s3") === `${service}-2` || null));
    assert.ok(service !== "sts" || aws.askedOf("sts").at(-1)?.body.includes("WebIdentityToken=rotated"));
  });
}

test("keys that S3 no longer knows are replaced within the call, and another refusal asks for none", async (t) => {
  const aws = await FakeAws.start(t);
  const bucket = await openHere(t, aws, program(aws, "old"));
  await bucket.folders();
  program(aws, "new");
  aws.replies.set("s3", () => [403, s3Error("RetentionPolicyNotMet")]);
  await assert.rejects(bucket.delete("a"), { kind: "refused" });
  assert.deepEqual([aws.keyAt("s3"), aws.asked.length], ["old", 2]);
  aws.replies.set("s3", () => (aws.keyAt("s3") === "old" ? [403, s3Error("InvalidAccessKeyId")] : undefined));
  await bucket.folders();
  assert.equal(aws.keyAt("s3"), "new");
});

test("a role that has worked is waited for", async (t) => {
  const aws = await FakeAws.start(t);
  const bucket = await openHere(t, aws, aws.webIdentity);
  await bucket.folders();
  aws.replies.set("s3", () => (aws.keyAt("s3") === "sts-1" ? [400, s3Error("ExpiredToken")] : undefined));
  aws.replies.set("sts", () => [400, stsError("ExpiredTokenException", "too old")]);
  await assert.rejects(bucket.folders(), { kind: "unavailable", message: /web identity role: ExpiredTokenException: too old/ });
  aws.replies.delete("sts");
  assert.deepEqual(await bucket.folders(), []);
});

test("a file of keys that is empty for a moment does not bring in the machine's role", async (t) => {
  const aws = await FakeAws.start(t);
  const file = aws.file("credentials", "[default]\naws_access_key_id = file\naws_secret_access_key = hidden");
  const bucket = await openHere(t, aws, { AWS_SHARED_CREDENTIALS_FILE: file, ...INSTANCE });
  aws.file("credentials", "");
  aws.replies.set("s3", () => (aws.asked.length === 1 ? [503, ""] : undefined));
  await bucket.folders();
  assert.deepEqual([aws.keyAt("s3"), aws.askedOf("instance")], ["file", []]);
});

const FAILURES: ReadonlyArray<readonly [kind: string, message: RegExp, arrange: (aws: FakeAws) => Variables]> = [
  ["refused", /profile 'backup': its credential_process failed$/, (aws) => profile(aws, "credential_process = echo hidden >&2 && false")],
  ["refused", /profile 'backup': .* invalid JSON/, (aws) => profile(aws, "credential_process = echo hidden")],
  ["refused", /profile 'backup': .*aws sso login/, (aws) => singleSignOn(aws, -HOUR_MS)],
  ["refused", /web identity role: ENOENT/, (aws) => ({ ...aws.webIdentity, AWS_WEB_IDENTITY_TOKEN_FILE: join(aws.folder, "none") })],
  [
    "refused",
    /web identity role: InvalidIdentityToken\w*: not \*\*\*$/,
    (aws) => aws.replies.set("sts", () => [400, stsError("InvalidIdentityToken", `not ${WEB_TOKEN}`)]) && aws.webIdentity,
  ],
  ["unavailable", /web identity role: Busy/, (aws) => aws.replies.set("sts", () => [503, stsError("Busy", "later")]) && aws.webIdentity],
  [
    "unavailable",
    /web identity role: RequestLimitExceeded/,
    (aws) => aws.replies.set("sts", () => [400, stsError("RequestLimitExceeded", "later")]) && aws.webIdentity,
  ],
  ["refused", /container role: the answer is not JSON$/, (aws) => aws.replies.set("container", () => [200, "hidden"]) && container(aws)],
  ["refused", /no keys and no role$/, (aws) => aws.replies.set("instance", () => [404, ""]) && {}],
];

for (const [kind, message, arrange] of FAILURES) {
  test(`a source that fails is named, shows no secret, and is not passed over: ${message.source}`, async (t) => {
    const aws = await FakeAws.start(t);
    const failed = (await openHere(t, aws, { ...arrange(aws), ...INSTANCE })).folders();
    await assert.rejects(failed, { kind, message, hint: /./ });
    assert.doesNotMatch(inspect(await failed.catch((error) => error)), SECRETS);
    assert.deepEqual(aws.askedOf("s3"), []);
  });
}

test("a signal ends the wait for a credential_process", async (t) => {
  const [aws, stop] = [await FakeAws.start(t), new AbortController()];
  const running = join(aws.folder, "running");
  const endless = profile(aws, `credential_process = touch ${running}; while test -e ${running}; do sleep 0.05; done`);
  const listed = (await openHere(t, aws, endless, stop.signal)).folders();
  await until("the program", () => existsSync(running) || null);
  t.after(() => rmSync(running));
  stop.abort(new Error("stopped"));
  await within("the call's end", assert.rejects(listed, { message: "stopped" }));
});
