/** A bucket in S3 or a service like it. It needs PutObject, GetObject, ListObjectsV2 and DeleteObject, and no conditional write. */
import { badArgument } from "#client";
import type { Bucket, BucketOptions, Receipt, StoredObject } from "./bucket.js";
import { BucketFailure } from "./failure.js";
import { elementsOf, S3Client, textOf } from "./s3-client.js";

export class S3Bucket implements Bucket {
  readonly url: string;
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
    this.root = path.map((part) => `${part}/`).join("");
    this.client = new S3Client(bucket, options);
  }

  async put(name: string, body: Uint8Array): Promise<Receipt> {
    const what = `write ${this.url}/${name}`;
    const answer = await this.client.call({
      what,
      method: "PUT",
      key: this.root + name,
      body,
      isSound: ({ headers }) => headers.etag !== undefined,
    });
    return { isVersioned: (answer.headers["x-amz-version-id"] ?? "null") !== "null" && (await this.confirmVersions()) };
  }

  /** Garage names a version in each answer, but keeps none. If we may not ask, the version's name is all that we know. */
  private async confirmVersions(): Promise<boolean> {
    try {
      this.hasVersions ??= await this.client
        .call({ what: `ask for the versioning of ${this.url}`, method: "GET", key: "", query: { versioning: "" } })
        .then(({ body }) => textOf(body.toString(), "Status") !== undefined);
    } catch (error) {
      if (error instanceof BucketFailure && error.kind === "refused") {
        this.hasVersions = true;
      } // else the object is written all the same, and the next write asks again
    }
    return this.hasVersions ?? false;
  }

  async get(name: string): Promise<Uint8Array | undefined> {
    const { status, body } = await this.client.call({ what: `read ${this.url}/${name}`, method: "GET", key: this.root + name });
    return status === 404 ? undefined : body;
  }

  async *pages(prefix: string, after = ""): AsyncGenerator<readonly StoredObject[]> {
    let previous = Buffer.from(after);
    // Garage may list nothing if it is to start before the prefix.
    const start = after !== "" && after >= prefix && { "start-after": this.root + after };
    for await (const xml of this.listing({ prefix: this.root + prefix, ...start })) {
      const page: StoredObject[] = [];
      for (const entry of elementsOf(xml, "Contents")) {
        // S3 sorts by bytes. A name made from them is also a copy: a slice of `xml` would keep all of it in memory.
        const bytes = Buffer.from((textOf(entry, "Key") ?? "").slice(this.root.length));
        if (bytes.compare(previous) < 0) {
          throw new BucketFailure("refused", `cannot list ${this.url}: the service does not list names in order`, {
            hint: "a general purpose bucket, not a directory bucket; to read this archive, copy it to a directory",
          });
        }
        const name = bytes.toString();
        // Web consoles make an empty object for each folder.
        if (!bytes.equals(previous) && !name.endsWith("/")) {
          page.push({ name, size: Number(textOf(entry, "Size")) });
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
    for await (const xml of this.listing({ prefix: this.root, delimiter: "/" })) {
      const names = elementsOf(xml, "CommonPrefixes").map((entry) => (textOf(entry, "Prefix") ?? "").slice(this.root.length, -1));
      found.push(...names.filter((name) => name !== "").map((name) => Buffer.from(name).toString()));
    }
    return found.sort();
  }

  private async *listing(wanted: Readonly<Record<string, string>>): AsyncGenerator<string> {
    let token: string | undefined;
    do {
      const query = { "list-type": "2", ...wanted, ...(token === undefined ? {} : { "continuation-token": token }) };
      const isSound = ({ body }: { body: Buffer }): boolean => isWholePage(body.toString(), token);
      const page = (await this.client.call({ what: `list ${this.url}`, method: "GET", key: "", query, isSound })).body.toString();
      yield page;
      token = textOf(page, "IsTruncated") === "true" ? textOf(page, "NextContinuationToken") : undefined;
    } while (token !== undefined);
  }

  async delete(name: string): Promise<void> {
    await this.client.call({ what: `delete ${this.url}/${name}`, method: "DELETE", key: this.root + name });
  }
}

/** S3 may break off a list after it has answered 200. To take that for the end would hide the newest objects. */
function isWholePage(page: string, token: string | undefined): boolean {
  const next = textOf(page, "NextContinuationToken") || token;
  return page.includes("</ListBucketResult>") && (textOf(page, "IsTruncated") !== "true" || next !== token);
}
