/** Where a bucket is. AWS's library knows the hosts of AWS. At another endpoint only the addressing style counts, not AWS's rules for names. */

import { messageOf } from "../../base/errors.ts";
import { badArgument } from "../../terminal/errors.ts";
import type { AwsSettings } from "./aws-settings.ts";
import { AwsClient } from "./libraries.ts";

/** The mode `auto`, which the user's files may name, would ask the instance's metadata service. */
const { endpointProvider } = new AwsClient({ defaultsMode: "standard" }).config;

/** Throws a `CliError` if the settings lead to no address. */
export function addressOf(bucket: string, settings: AwsSettings): URL {
  if (settings.endpoint === undefined) {
    return addressAtAws(bucket, settings);
  }
  const url = new URL(settings.endpoint);
  const { host } = url;
  url.host = settings.addressingStyle === "virtual" ? `${bucket}.${host}` : host; // an IP address stays as it is
  url.pathname = url.pathname.replace(/\/$/, "") + (url.host === host ? `/${bucket}` : "");
  return url;
}

function addressAtAws(bucket: string, { region, addressingStyle, variant }: AwsSettings): URL {
  if (/--xa?-s3$/.test(bucket)) {
    throw badArgument(`${bucket} is a directory bucket, which does not list names in order`, "a general purpose bucket");
  }
  const { useFipsEndpoint: UseFIPS, useDualstackEndpoint: UseDualStack } = variant;
  try {
    return new URL(
      endpointProvider({ Bucket: bucket, Region: region, ForcePathStyle: addressingStyle === "path", UseFIPS, UseDualStack }).url,
    );
  } catch (error) {
    throw badArgument(
      `AWS has no address for S3 in ${region}: ${messageOf(error)}`,
      "checking AWS_REGION, AWS_USE_FIPS_ENDPOINT and AWS_USE_DUALSTACK_ENDPOINT",
    );
  }
}
