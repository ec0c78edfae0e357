/**
 * The libraries that only S3 needs. Only s3.ts, which is loaded on use, may lead here. scripts/build.js makes this file a bundle of its
 * own, so it must import none of our code: that would be a second copy.
 */
import type { isThrottlingError } from "@smithy/core/retry";

export {
  DeleteObjectCommand,
  GetBucketVersioningCommand,
  GetObjectCommand,
  ListObjectsV2Command,
  PutObjectCommand,
  S3Client as AwsClient,
} from "@aws-sdk/client-s3";
export { fromHttp } from "@aws-sdk/credential-provider-http";
export { fromIni } from "@aws-sdk/credential-provider-ini";
export { defaultProvider } from "@aws-sdk/credential-provider-node";
export { buildQueryString, HttpRequest } from "@smithy/core/protocols";
export { isThrottlingError } from "@smithy/core/retry";
export { HttpsProxyAgent } from "https-proxy-agent";

/** The library copies the elements of S3's error into its own. */
export type AwsError = Parameters<typeof isThrottlingError>[0] & { readonly Code?: string; readonly Region?: string };
