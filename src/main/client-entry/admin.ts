/** What `SynodClient` needs for the Admin service. It is loaded on use, because it brings the protobuf library. */

import { Admin } from "../../api/gen/admin_pb.js";
import type { CallerOptions } from "../../client/calls/settings.js";
import { StoreError } from "../../client/error.js";
import { CliError } from "../../terminal/errors.js";
import { operatorSecret } from "../settings/operator-secret.js";
import { AdminClient, methodOf } from "./admin-client.js";

export const STATUS = methodOf(Admin.method.status);

/** A client with the cluster's secret, found as the commands find it. Throws a `StoreError` if the secret cannot be used. */
export function operatorOf(endpoints: readonly string[], options: CallerOptions): AdminClient {
  try {
    return new AdminClient({ ...options, endpoints, secret: operatorSecret({}, process.env) });
  } catch (error) {
    throw error instanceof CliError ? new StoreError(error.message, { code: "invalid-argument" }, error) : error;
  }
}
