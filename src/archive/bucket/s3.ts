/** A bucket in S3 or a service like it. It needs PutObject, GetObject, ListObjectsV2 and DeleteObject, and no conditional write. */
import { createHash } from "node:crypto";
import type { ListObjectsV2Output } from "@aws-sdk/client-s3";
import { badArgument } from "../../terminal/errors.ts";
import type { Bucket, BucketOptions, Receipt, StoredObject } from "./bucket.ts";
import { BucketFailure } from "./failure.ts";
import {
  type AwsError,
  DeleteObjectCommand,
  GetBucketVersioningCommand,
  GetObjectCommand,
  ListObjectsV2Command,
  PutObjectCommand,
} from "./libraries.ts";
import { S3Client } from "./s3-client.ts";

export class S3Bucket implements Bucket {
  readonly url: string;
  private readonly bucket: string;
  /** What all our keys begin with: nothing, or a path that ends with a slash. */
  private readonly root: string;
  private readonly client: S3Client;
  private hasVersions: boolean | undefined;

  /** Throws a `CliError`. It does not quote a wrong `url`, which may hold a secret. */
  constructor(url: string, options: BucketOptions) {
    const [bucket = "", ...path] = url.slice("s3://".length).replace(/\/+$/, "").split("/");
    if (/[:@]/.test(bucket) || url.includes("?")) {
      throw badArgument(
        "an s3:// address takes no credentials, port or options: other users can read a command line",
        "s3://BUCKET/PATH, with AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_ENDPOINT_URL in the environment",
      );
    }
    if (!/^\w[\w.-]*$/.test(bucket) || path.some((part) => /^\.{0,2}$/.test(part))) {
      throw badArgument("the s3:// address has no valid bucket, or an empty part, . or .. in its path", "s3://BUCKET/PATH");
    }
    this.url = `s3://${[bucket, ...path].join("/")}`;
    this.bucket = bucket;
    this.root = path.map((part) => `${part}/`).join("");
    this.client = new S3Client(bucket, options);
  }

  async put(name: string, body: Uint8Array): Promise<Receipt> {
    // A bucket with Object Lock demands a checksum, and every service knows this one.
    const input = { ...this.objectOf(name), Body: body, ContentMD5: createHash("md5").update(body).digest("base64") };
    const { output } = await this.client.call({
      what: `write ${this.url}/${name}`,
      isWrite: true,
      send: (client, { encryption }) => client.send(new PutObjectCommand({ ...input, ...encryption })),
      isSound: ({ output }) => output.ETag !== undefined,
    });
    return { isVersioned: (output.VersionId ?? "null") !== "null" && (await this.confirmVersions()) };
  }

  /** Garage names a version in each answer, but keeps none. If we may not ask, the version's name is all that we know. */
  private async confirmVersions(): Promise<boolean> {
    try {
      this.hasVersions ??= await this.client
        .call({
          what: `ask for the versioning of ${this.url}`,
          send: (client) => client.send(new GetBucketVersioningCommand({ Bucket: this.bucket })),
        })
        .then(({ output }) => output.Status !== undefined);
    } catch (error) {
      if (error instanceof BucketFailure && error.kind === "refused") {
        this.hasVersions = true;
      } // else the object is written all the same, and the next write asks again
    }
    return this.hasVersions ?? false;
  }

  async get(name: string): Promise<Uint8Array | undefined> {
    const { output, body } = await this.client.call({
      what: `read ${this.url}/${name}`,
      send: (client) => client.send(new GetObjectCommand(this.objectOf(name))).catch(ignoreMissing),
    });
    return output && body;
  }

  async *pages(prefix: string, after = ""): AsyncGenerator<readonly StoredObject[]> {
    let previous = Buffer.from(after);
    // Garage may list nothing if it is to start before the prefix.
    const start = after !== "" && after >= prefix && { StartAfter: this.root + after };
    for await (const { Contents = [] } of this.listing({ Prefix: this.root + prefix, ...start })) {
      const page: StoredObject[] = [];
      for (const { Key = "", Size } of Contents) {
        // S3 sorts by bytes. A name made from them is also a copy: a slice would keep the whole answer in memory.
        const bytes = Buffer.from(this.nameOf(Key));
        if (bytes.compare(previous) < 0) {
          throw new BucketFailure("refused", `cannot list ${this.url}: the service does not list names in order`, {
            hint: "a general purpose bucket, not a directory bucket; to read this archive, copy it to a directory",
          });
        }
        const name = bytes.toString();
        // Web consoles make an empty object for each folder.
        if (!bytes.equals(previous) && !name.endsWith("/")) {
          page.push({ name, size: Number(Size) });
        }
        previous = bytes;
      }
      if (page.length > 0) {
        yield page;
      }
    }
  }

  async folders(): Promise<readonly string[]> {
    const found: string[] = [];
    for await (const { CommonPrefixes = [] } of this.listing({ Prefix: this.root, Delimiter: "/" })) {
      const names = CommonPrefixes.map(({ Prefix = "" }) => this.nameOf(Prefix).slice(0, -1));
      found.push(...names.filter((name) => name !== "").map((name) => Buffer.from(name).toString()));
    }
    return found.sort();
  }

  private async *listing(wanted: { readonly Prefix: string; readonly Delimiter?: string }): AsyncGenerator<ListObjectsV2Output> {
    let token: string | undefined;
    do {
      const { output } = await this.client.call({
        what: `list ${this.url}`,
        send: (client) => client.send(new ListObjectsV2Command({ Bucket: this.bucket, ...wanted, ContinuationToken: token })),
        isSound: ({ output, body }) => isWholePage(output, body, token),
      });
      yield output;
      token = output.IsTruncated ? output.NextContinuationToken : undefined;
    } while (token !== undefined);
  }

  async delete(name: string): Promise<void> {
    await this.client.call({
      what: `delete ${this.url}/${name}`,
      send: (client) => client.send(new DeleteObjectCommand(this.objectOf(name))).catch(ignoreMissing),
    });
  }

  private objectOf(name: string): { readonly Bucket: string; readonly Key: string } {
    return { Bucket: this.bucket, Key: this.root + name };
  }

  /** Cuts the root off by its slashes, not by its length: the library misreads a character reference above U+FFFF. */
  private nameOf(key: string): string {
    return key
      .split("/")
      .slice(this.root.split("/").length - 1)
      .join("/");
  }
}

/** Only S3's own code means that there is no such object. Any web server can answer 404. */
function ignoreMissing(error: AwsError): undefined {
  if (error.Code !== "NoSuchKey") {
    throw error;
  }
}

/** The library takes an empty answer, or any other XML, for an empty list. To take a list for ended would hide the newest objects. */
function isWholePage(page: ListObjectsV2Output, body: Buffer, token: string | undefined): boolean {
  return body.includes("</ListBucketResult>") && !(page.IsTruncated && (page.NextContinuationToken || token) === token);
}
