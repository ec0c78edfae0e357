/** Both kinds of bucket keep the same contract: a directory, and S3 as a real Garage and MinIO serve it. Then what is particular to each. */
import assert from "node:assert/strict";
import { randomBytes, randomUUID } from "node:crypto";
import { mkdirSync, mkdtempSync, readdirSync, rmSync, statSync, utimesSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { pathToFileURL } from "node:url";
import { inspect } from "node:util";
import { listAll } from "../../../src/archive/bucket/bucket.ts";
import { type Bucket, openBucket } from "../../../src/archive/bucket/open.ts";
import { ONLY_IN_FULL } from "../../../src/base/testing/run-settings.ts";
import { Garage, LACKS_GARAGE } from "../../support/garage.ts";
import { KMS_KEY, LACKS_MINIO, Minio } from "../../support/minio.ts";
import { eachOf } from "../../support/wait.ts";

const scratch = mkdtempSync(join(tmpdir(), "synod-bucket-"));
after(() => rmSync(scratch, { recursive: true }));
const SMALL = Buffer.from("small");
const LARGE = randomBytes(32 * 2 ** 20);
const namesIn = async (bucket: Bucket, prefix = ""): Promise<readonly string[]> => (await listAll(bucket, prefix)).map(({ name }) => name);

async function pagesOf(bucket: Bucket, prefix: string, after?: string): Promise<readonly (readonly string[])[]> {
  const pages: string[][] = [];
  for await (const page of bucket.pages(prefix, after)) {
    pages.push(page.map(({ name }) => name));
  }
  return pages;
}

function contract(open: (path: string) => Promise<Bucket>): void {
  test("an object comes back as it was put, and is replaced whole", async () => {
    const bucket = await open("bytes");
    assert.deepEqual(await listAll(bucket, ""), []);
    assert.equal(await bucket.get("a/b"), undefined);
    for (const bytes of [LARGE, LARGE.subarray(7, 5000), Buffer.alloc(0)]) {
      await bucket.put("a/b", bytes);
      assert.ok(bytes.equals((await bucket.get("a/b")) ?? SMALL));
      assert.deepEqual(await listAll(bucket, ""), [{ name: "a/b", size: bytes.length }]);
    }
  });

  test("a list is sorted, follows its prefix, and has nothing of a neighbour", async () => {
    const [bucket, neighbour] = [await open("list/"), await open("list2")];
    await neighbour.put("a/0", SMALL);
    await Promise.all(["b", "a/2/x", "ab/1", "a/1", "a-"].map((name) => bucket.put(name, SMALL)));
    assert.deepEqual(await namesIn(bucket), ["a-", "a/1", "a/2/x", "ab/1", "b"]);
    assert.deepEqual(await namesIn(bucket, "a/"), ["a/1", "a/2/x"]);
    assert.deepEqual(await namesIn(bucket, "a/2"), ["a/2/x"]);
    assert.deepEqual(await namesIn(bucket, "c/"), []);
  });

  test("a list begins after any name, whether it exists or not", async () => {
    const bucket = await open("after");
    const names = ["a-", "a/1", "a/2/x", "a/2/y", "a0", "b"];
    await Promise.all(names.map((name) => bucket.put(name, SMALL)));
    for (const prefix of ["", "a/"]) {
      for (const after of ["", "a", "a/", "a/1", "a/2", "a/2/x", "a/3", "b", "c"]) {
        const expected = names.filter((name) => name.startsWith(prefix) && name > after);
        assert.deepEqual((await pagesOf(bucket, prefix, after)).flat(), expected, `${prefix} after ${after}`);
      }
    }
  });

  test("a long list comes in pages, and none is empty", async () => {
    const bucket = await open("pages");
    const names = Array.from({ length: 1002 }, (_, at) => `a+/${1000 + at}`);
    await eachOf(names, 4, async (name) => void (await bucket.put(name, SMALL)));
    assert.deepEqual(await pagesOf(bucket, ""), [names.slice(0, 1000), names.slice(1000)]);
    assert.deepEqual(await pagesOf(bucket, "a+/", names[0]), [names.slice(1, 1001), names.slice(1001)]);
    assert.deepEqual(await pagesOf(bucket, "a+/", names.at(-1)), []);
  });

  test("the folders are those at the top that hold something", async () => {
    const bucket = await open("folders");
    assert.deepEqual(await bucket.folders(), []);
    await Promise.all(["head", "b/c/1", "a-/1", "a/1", "a/2", "gone/x/1"].map((name) => bucket.put(name, SMALL)));
    await bucket.delete("gone/x/1");
    assert.deepEqual(await bucket.folders(), ["a", "a-", "b"]);
  });

  test("a bucket without versions says so", async () => {
    assert.deepEqual(await (await open("receipt")).put("a", SMALL), { isVersioned: false });
  });

  test("names and paths may hold what URLs and XML escape", async () => {
    const odd = `a b+c&amp;<d>"'%41#=:(é)*😀`;
    const bucket = await open(odd);
    await bucket.put(`${odd}/${odd}`, SMALL);
    assert.deepEqual(await namesIn(bucket, odd), [`${odd}/${odd}`]);
    assert.deepEqual(await bucket.get(`${odd}/${odd}`), SMALL);
  });

  test("a delete takes one object, and can be repeated", async () => {
    const bucket = await open("delete");
    await Promise.all(["a/b/1", "a/2"].map((name) => bucket.put(name, SMALL)));
    await bucket.delete("a/b/1");
    await bucket.delete("a/b/1");
    assert.deepEqual(await namesIn(bucket), ["a/2"]);
  });
}

describe("a directory", () => {
  contract((path) => openBucket(join(scratch, path)));

  test("it is private, and leaves neither empty folders nor what a killed writer began", async () => {
    const path = join(scratch, "tidy up");
    const bucket = await openBucket(pathToFileURL(path).href);
    await bucket.put("a/b", SMALL);
    assert.deepEqual([statSync(path).mode & 0o777, statSync(join(path, "a/b")).mode & 0o777], [0o700, 0o600]);
    const [abandoned, begun] = [`.synod-${randomUUID()}`, `.synod-${randomUUID()}`];
    for (const name of [abandoned, begun, ".foreign"]) {
      writeFileSync(join(path, name), "");
    }
    utimesSync(join(path, abandoned), 0, 0);
    utimesSync(join(path, ".foreign"), 0, 0);
    await bucket.put("c", SMALL);
    await bucket.delete("a/b");
    assert.deepEqual(await namesIn(bucket), ["c"]);
    assert.deepEqual(readdirSync(path).sort(), [".foreign", begun, "c"]);
  });

  test("a file in its place is an error, not an empty archive", async () => {
    writeFileSync(join(scratch, "file"), "");
    await assert.rejects(listAll(await openBucket(join(scratch, "file")), ""), { message: /ENOTDIR/, hint: /directory/ });
  });
});

describe("S3", { skip: LACKS_GARAGE }, () => {
  let garage: Garage;
  before(async () => {
    garage = await Garage.start();
  });
  after(() => garage.stop());
  const open = (path: string, env = {}): Promise<Bucket> => openBucket(`${garage.url}/${path}`, { env: { ...garage.env, ...env } });
  contract(open);

  test("the region is learned from the service", async () => {
    assert.deepEqual(await listAll(await open("region", { AWS_REGION: "" }), ""), []);
  });

  test("a missing bucket is no missing object", async () => {
    const bucket = await openBucket("s3://other", { env: garage.env });
    await assert.rejects(bucket.get("a"), { message: /NoSuchBucket/, hint: /creating the bucket/ });
  });

  test("wrong keys are not quoted, and a renewed file is read without a restart", async () => {
    const file = join(scratch, "aws", "credentials");
    mkdirSync(join(scratch, "aws"));
    const write = (id: string, secret: string) => writeFileSync(file, `[backup]\naws_access_key_id=${id}\naws_secret_access_key=${secret}`);
    const env = { AWS_ACCESS_KEY_ID: "", AWS_SECRET_ACCESS_KEY: "", AWS_SHARED_CREDENTIALS_FILE: file, AWS_PROFILE: "backup" };
    write("GKformer", "former-secret");
    const [reader, writer] = [await open("keys", env), await open("keys", env)];
    await assert.rejects(listAll(reader, ""), (error) => /AccessDenied/.test(inspect(error)) && !inspect(error).includes("former"));
    write(garage.env.AWS_ACCESS_KEY_ID, garage.env.AWS_SECRET_ACCESS_KEY);
    await writer.put("a", LARGE);
    assert.deepEqual(await namesIn(reader), ["a"]);
  });

  test("while the server is down a call fails with its address, and afterwards all is there", async () => {
    const bucket = await open("down");
    await bucket.put("a", SMALL);
    await garage.kill();
    await assert.rejects(bucket.get("a"), { message: `cannot read s3://archive/down/a at ${garage.env.AWS_ENDPOINT_URL}: ECONNREFUSED` });
    await garage.restart();
    assert.deepEqual(await bucket.get("a"), SMALL);
  });
});

describe("MinIO", { skip: ONLY_IN_FULL || LACKS_MINIO }, () => {
  let minio: Minio;
  before(async () => {
    minio = await Minio.start();
    await minio.createBucket("plain");
  });
  after(() => minio.stop());
  contract((path) => openBucket(`s3://plain/${path}`, { env: minio.env }));

  for (const kind of ["versioned", "locked"] as const) {
    test(`a ${kind} bucket says so, also to keys that may not ask, and a delete hides the object`, async () => {
      const url = await minio.createBucket(kind, kind);
      for (const env of [minio.env, await minio.envWithin()]) {
        const bucket = await openBucket(url, { env });
        assert.deepEqual([await bucket.put("a/b", SMALL), await bucket.put("a/b", SMALL)], [{ isVersioned: true }, { isVersioned: true }]);
        await bucket.delete("a/b");
        assert.deepEqual([await bucket.get("a/b"), await namesIn(bucket)], [undefined, []]);
      }
    });
  }

  test("a policy that demands encryption refuses a write with a hint, and takes it with the setting", async () => {
    const env = await minio.envWithin({ Action: "s3:PutObject", Condition: { Null: { "s3:x-amz-server-side-encryption": "true" } } });
    const open = (settings: Record<string, string>): Promise<Bucket> => openBucket("s3://plain/sse", { env: { ...env, ...settings } });
    await assert.rejects((await open({})).put("a", SMALL), { kind: "refused", message: /AccessDenied/, hint: /SYNOD_S3_SSE=AES256/ });
    for (const [settings, algorithm, key] of [
      [{ SYNOD_S3_SSE: "AES256" }, "AES256", null],
      [{ SYNOD_S3_SSE_KMS_KEY_ID: KMS_KEY }, "aws:kms", `arn:aws:kms:${KMS_KEY}`],
    ] as const) {
      const bucket = await open(settings);
      await bucket.put("a", SMALL);
      assert.deepEqual([await bucket.get("a"), await listAll(bucket, "")], [SMALL, [{ name: "a", size: SMALL.length }]]);
      const { headers } = await minio.ask("HEAD", "plain/sse/a");
      assert.deepEqual(
        ["", "-aws-kms-key-id"].map((end) => headers.get(`x-amz-server-side-encryption${end}`)),
        [algorithm, key],
      );
    }
    await assert.rejects((await open({ SYNOD_S3_SSE_KMS_KEY_ID: "other" })).put("a", SMALL), { kind: "refused", hint: /KMS_KEY_ID/ });
  });

  test("a large write that is not allowed is refused, not taken for an outage", async () => {
    const bucket = await openBucket("s3://plain", { env: await minio.envWithin({ Action: ["s3:PutObject", "s3:DeleteObject"] }) });
    await assert.rejects(bucket.put("large", LARGE), { kind: "refused", message: /AccessDenied/ });
    await assert.rejects(bucket.delete("large"), { kind: "refused", message: /AccessDenied/ });
  });
});
