/** What every kind of bucket provides. */
import type { Environment } from "#client";

export type StoredObject = { readonly name: string; readonly size: number };

/**
 * Objects by name. A name is a relative path with `/`, no part of which begins with a dot. An object is held in memory whole, so it
 * should not be much larger than 32 MiB. Each call rejects with a `CliError` of status `EXIT.io`, and may then be repeated.
 */
export type Bucket = {
  /** For messages: an absolute path, or s3://bucket/path. It holds no credentials. */
  readonly url: string;
  /** Resolves once the object is durable. Nobody sees a part of it. It replaces an object of that name. */
  put(name: string, bytes: Uint8Array): Promise<void>;
  /** Undefined if there is no such object. */
  get(name: string): Promise<Uint8Array | undefined>;
  /** All objects whose names begin with `prefix`, at any depth, sorted by name. */
  list(prefix: string): Promise<readonly StoredObject[]>;
  /** An object that is already gone is no error. */
  delete(name: string): Promise<void>;
};

export type BucketOptions = {
  /** Holds the AWS_* variables. Default: this process's. */
  readonly env?: Environment;
  /** Ends the requests to S3 and the pauses between them: they reject with its reason. */
  readonly signal?: AbortSignal;
};
