/** A bucket in S3 or a service like it. It needs PutObject, GetObject, ListObjectsV2 and DeleteObject, and no conditional write. */
import { badArgument } from "#client";
import type { Bucket, BucketOptions, StoredObject } from "./bucket.js";
import { elementsOf, S3Client, textOf } from "./s3-client.js";

export class S3Bucket implements Bucket {
  readonly url: string;
  /** What all our keys begin with: nothing, or a path that ends with a slash. */
  private readonly root: string;
  private readonly client: S3Client;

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

  async put(name: string, body: Uint8Array): Promise<void> {
    const what = `write ${this.url}/${name}`;
    await this.client.call({ what, method: "PUT", key: this.root + name, body, isSound: ({ headers }) => headers.etag !== undefined });
  }

  async get(name: string): Promise<Uint8Array | undefined> {
    const { status, body } = await this.client.call({ what: `read ${this.url}/${name}`, method: "GET", key: this.root + name });
    return status === 404 ? undefined : body;
  }

  async list(prefix: string): Promise<readonly StoredObject[]> {
    const found: StoredObject[] = [];
    let token: string | undefined;
    do {
      const query = { "list-type": "2", prefix: this.root + prefix, ...(token === undefined ? {} : { "continuation-token": token }) };
      const isSound = ({ body }: { body: Buffer }): boolean => isWholePage(body.toString(), token);
      const page = (await this.client.call({ what: `list ${this.url}`, method: "GET", key: "", query, isSound })).body.toString();
      for (const entry of elementsOf(page, "Contents")) {
        found.push({ name: (textOf(entry, "Key") ?? "").slice(this.root.length), size: Number(textOf(entry, "Size")) });
      }
      token = textOf(page, "IsTruncated") === "true" ? textOf(page, "NextContinuationToken") : undefined;
    } while (token !== undefined);
    // Web consoles make an empty object for each folder, and not every service sorts.
    return found.filter(({ name }) => !/(^|\/)$/.test(name)).sort((a, b) => (a.name < b.name ? -1 : 1));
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
