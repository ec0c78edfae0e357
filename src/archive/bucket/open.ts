/** Where an archive's objects are kept: a directory or S3. */
import { fileURLToPath } from "node:url";
import { badArgument } from "../../terminal/errors.ts";
import type { Bucket, BucketOptions } from "./bucket.ts";
import { DirectoryBucket } from "./directory.ts";

export type { Bucket, BucketOptions, StoredObject } from "./bucket.ts";

/** Opens a path, file:///path or s3://bucket/path. It neither makes nor asks anything yet. A wrong `url` is not quoted: it may hold a secret. */
export async function openBucket(url: string, options: BucketOptions = {}): Promise<Bucket> {
  if (/^s3:\/\//i.test(url)) {
    return new (await import("./s3.ts")).S3Bucket(url, options);
  }
  if (/^file:\/\/(localhost)?\//i.test(url)) {
    return new DirectoryBucket(fileURLToPath(url));
  }
  if (/^(\s*$|\s*(s3|file):|\s*[a-z][a-z\d+.-]+:\/\/)/i.test(url)) {
    throw badArgument(
      "an archive is a directory, file:///PATH or s3://BUCKET/PATH",
      "s3://BUCKET/PATH, with AWS_ENDPOINT_URL for a service other than AWS",
    );
  }
  return new DirectoryBucket(url);
}
