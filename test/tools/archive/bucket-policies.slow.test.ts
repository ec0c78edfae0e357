// Only in a full run.
/** `synod archive run` and `extract` on buckets with the policies of companies: a real MinIO, and gateways before it. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { createServer, request } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { KV } from "../../../src/api/gen/etcd/rpc_pb.ts";
import { temporaryFolder } from "../../../src/base/testing/temporary-folder.ts";
import { ApiClient } from "../../support/api-client.ts";
import { ArchiverProcess } from "../../support/archiver.ts";
import { withCluster } from "../../support/cluster.ts";
import { KMS_KEY, LACKS_MINIO, Minio } from "../../support/minio.ts";
import { synod } from "../../support/processes.ts";
import { until } from "../../support/wait.ts";
import { ALL_KEYS, contentOf, linesOf } from "./extracted.ts";

type Variables = Readonly<Record<string, string>>;
type Stage = { readonly t: TestContext; readonly minio: Minio; readonly endpoint: string };
const LIVES = 2;

/** Records some writes in each of the archiver's lives, and expects a restore to have them all. */
async function recordAndRestore({ t, endpoint }: Stage, url: string, env: Variables): Promise<void> {
  const archiver = await ArchiverProcess.create([url, `--endpoints=${endpoint}`, "--every=100ms"], env);
  const client = new ApiClient(endpoint);
  t.after(() => archiver.end("SIGKILL").finally(() => client.close()));
  for (let life = 0; life < LIVES; life++) {
    archiver.start();
    for (let count = 0; count < 5; count++) {
      const { header } = await client.call(KV.method.put, { key: Buffer.from(`${url} ${life} ${count}`) });
      await until("the write's part", async () => (await archiver.metric("revision")) >= Number(header?.revision) || null);
    }
    assert.equal(await archiver.end("SIGTERM"), 0, archiver.log);
  }
  const file = join(temporaryFolder(), "state.db");
  for (const args of [
    ["list", url],
    ["verify", url],
    ["extract", url, file],
  ]) {
    const { status, stderr } = await synod(["archive", ...args], { env });
    assert.equal(status, 0, stderr);
  }
  assert.deepEqual((await contentOf(readFileSync(file))).lines, linesOf((await client.call(KV.method.range, ALL_KEYS)).kvs));
}

/** Passes requests on to MinIO, but answers those for which `refusalOf` gives an error's status and code. */
async function gateway({ t, minio }: Stage, refusalOf: (request: string) => readonly [number, string] | undefined) {
  /** The requests that MinIO has answered with 200, as "METHOD PATH". */
  const served = new Set<string>();
  const server = createServer((asked, answer) => {
    const { method, url: path = "", headers } = asked;
    const [status, code] = refusalOf(`${method} ${path}`) ?? [];
    if (status !== undefined) {
      answer.writeHead(status).end(`<Error><Code>${code}</Code></Error>`);
      return;
    }
    const passed = request(minio.env.AWS_ENDPOINT_URL, { method, path, headers }, (response) => {
      if (response.statusCode === 200) {
        served.add(`${method} ${path}`);
      }
      response.pipe(answer.writeHead(response.statusCode ?? 0, response.headers));
    });
    asked.pipe(passed).on("error", () => answer.destroy());
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close().closeAllConnections());
  return { served, env: { ...minio.env, AWS_ENDPOINT_URL: `http://127.0.0.1:${(server.address() as AddressInfo).port}` } };
}

/** Refuses to replace or delete an object, as a bucket lock of Cloudflare R2 does. */
async function writeOnce(stage: Stage) {
  const refused: string[] = [];
  const { served, env } = await gateway(stage, (request): [number, string] | undefined => {
    const isLocked = request.startsWith("DELETE") || (request.startsWith("PUT") && served.has(request));
    return isLocked && refused.push(request) ? [409, "ObjectLockedByBucketPolicy"] : undefined;
  });
  return { refused, env };
}

const CASES: Readonly<Record<string, (stage: Stage) => Promise<void>>> = {
  async "with versions or Object Lock, the head does not get a version for each part"(stage) {
    for (const kind of ["versioned", "locked"] as const) {
      await recordAndRestore(stage, await stage.minio.createBucket(kind, kind), await stage.minio.envWithin());
      const { text } = await stage.minio.ask("GET", `${kind}?versions&prefix=head`);
      assert.equal(text.match(/<Version>/g)?.length, LIVES);
    }
  },

  async "a write-once bucket is recorded to, and a refused delete is a warning"(stage) {
    const [url, { env, refused }] = [await stage.minio.createBucket("once"), await writeOnce(stage)];
    await recordAndRestore(stage, url, env);
    assert.deepEqual(refused, Array(LIVES).fill("PUT /once/head"));
    const archiver = await ArchiverProcess.create(
      [url, `--endpoints=${stage.endpoint}`, "--every=100ms", "--keep=1s", "--base-every=1s"],
      env,
    );
    const client = new ApiClient(stage.endpoint);
    stage.t.after(() => archiver.end("SIGKILL").finally(() => client.close()));
    archiver.start();
    await until("the warning", async () => {
      await client.call(KV.method.put, { key: Buffer.from("busy") });
      return /Warning: .*cannot delete.*ObjectLockedByBucketPolicy/.test(archiver.log) || assert.fail(archiver.log);
    });
    assert.equal(await archiver.end("SIGTERM"), 0, archiver.log);
  },

  async "the archiver outlasts throttling, at its start and while it records"(stage) {
    let throttled: string | undefined = "GET";
    const url = await stage.minio.createBucket("throttled");
    const { env } = await gateway(stage, (request) =>
      throttled !== undefined && request.startsWith(throttled) ? [400, "ThrottlingException"] : undefined,
    );
    const archiver = await ArchiverProcess.create([url, `--endpoints=${stage.endpoint}`, "--every=100ms"], env);
    const client = new ApiClient(stage.endpoint);
    stage.t.after(() => archiver.end("SIGKILL").finally(() => client.close()));
    archiver.start();
    for (const [method, warning] of [
      ["GET", /Warning: .*ThrottlingException/],
      ["PUT", /Warning: .*cannot write.*ThrottlingException/],
    ] as const) {
      throttled = method;
      const { header } = await client.call(KV.method.put, { key: Buffer.from("throttled") });
      await until("the warning", () => warning.test(archiver.log) || assert.fail(archiver.log));
      throttled = undefined;
      await until("the write's part", async () => (await archiver.metric("revision")) >= Number(header?.revision) || null);
    }
    assert.equal(await archiver.end("SIGTERM"), 0, archiver.log);
  },

  async "a policy that demands encryption ends the archiver with a hint, and the setting satisfies it"(stage) {
    const url = await stage.minio.createBucket("sse");
    const env = await stage.minio.envWithin({ Action: "s3:PutObject", Condition: { Null: { "s3:x-amz-server-side-encryption": "true" } } });
    const { status, stderr } = await synod(["archive", "run", url, `--endpoints=${stage.endpoint}`], { env });
    assert.match(stderr, /AccessDenied.*\ntry: .*\n.*SYNOD_S3_SSE=AES256/);
    assert.equal(status, 6);
    await recordAndRestore(stage, url, { ...env, SYNOD_S3_SSE_KMS_KEY_ID: KMS_KEY });
  },

  async "a profile assumes a role at MinIO's STS"(stage) {
    const { AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, ...env } = stage.minio.env;
    const keys = `[own]\naws_access_key_id = ${AWS_ACCESS_KEY_ID}\naws_secret_access_key = ${AWS_SECRET_ACCESS_KEY}`;
    const file = join(temporaryFolder(), "credentials");
    writeFileSync(file, `${keys}\n[default]\nrole_arn = arn:aws:iam::123456789012:role/archiver\nsource_profile = own`);
    await recordAndRestore(stage, await stage.minio.createBucket("role"), { ...env, AWS_SHARED_CREDENTIALS_FILE: file });
  },
};

test("the archiver on MinIO", { skip: LACKS_MINIO }, async (t) => {
  const minio = await Minio.start();
  t.after(() => minio.stop());
  await withCluster({ size: 1 }, async (cluster) => {
    for (const [title, check] of Object.entries(CASES)) {
      await t.test(title, (one) => check({ t: one, minio, endpoint: cluster.server(0).clientAddress }));
    }
  });
});
