/** What every kind of bucket provides. */
import type { Environment } from "../../terminal/flags.ts";

/** The largest object that is read. It is the most that Node reads from a file at once. */
export const OBJECT_BYTES_MAX = 2000 * 2 ** 20;

export type StoredObject = { readonly name: string; readonly size: number };

/** `isVersioned`: the bucket keeps what is replaced or deleted. */
export type Receipt = { readonly isVersioned: boolean };

/**
 * Objects by name. A name is a relative path with `/`, no part of which begins with a dot. An object is held in memory whole, so it
 * should not be much larger than 32 MiB. Each call rejects with a `BucketFailure`, and may then be repeated.
 */
export type Bucket = {
  /** For messages: an absolute path, or s3://bucket/path. It holds no credentials. */
  readonly url: string;
  /** Resolves once the object is durable. Nobody sees a part of it. It replaces an object of that name, unless the bucket refuses that. */
  put(name: string, bytes: Uint8Array): Promise<Receipt>;
  /** Undefined if there is no such object. */
  get(name: string): Promise<Uint8Array | undefined>;
  /** The objects whose names begin with `prefix` and sort after `after`, at any depth: sorted by name, in pages of about a thousand. */
  pages(prefix: string, after?: string): AsyncIterable<readonly StoredObject[]>;
  /** The names of the folders at the top, without a slash, sorted. */
  folders(): Promise<readonly string[]>;
  /** An object that is already gone is no error. */
  delete(name: string): Promise<void>;
};

export type BucketOptions = {
  /** Holds the AWS_* variables. Default: this process's. */
  readonly env?: Environment;
  /** Ends the requests to S3 and the pauses between them: they reject with its reason. */
  readonly signal?: AbortSignal;
};

/** For a prefix that is known to have few objects. */
export async function listAll(bucket: Bucket, prefix: string): Promise<readonly StoredObject[]> {
  const found: StoredObject[] = [];
  for await (const page of bucket.pages(prefix)) {
    found.push(...page);
  }
  return found;
}
