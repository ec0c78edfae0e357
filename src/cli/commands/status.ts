/** `synod status`: one row for each server that can be found. The exit status is 5 if a server is missing or the cluster is blocked. */

import { EXIT } from "../../../packages/client/src/ctl/frame/errors.js";
import { type Flags, textFlag } from "../../../packages/client/src/ctl/frame/flags.js";
import { painter } from "../../../packages/client/src/ctl/output/table.js";
import { gatherStatus, type ServerRow } from "../../operator/gather.js";
import { judge } from "../../operator/health.js";
import { AdminClient } from "../admin-client.js";
import { clientOptions } from "../client-options.js";
import { operatorSecret } from "../secret.js";
import { renderStatus } from "../views/status.js";

/** Prints the table. Resolves to 0 only if the cluster is healthy. */
export async function runStatus(flags: Flags): Promise<number> {
  const rows = await gather(flags);
  const health = judge(rows);
  const format = textFlag(flags, "writeOut");
  process.stdout.write(
    renderStatus(rows, health, {
      format: format === "json" || format === "simple" ? format : "table",
      columns: process.stdout.isTTY ? process.stdout.columns : undefined,
      paint: painter(process.stdout, process.env),
    }),
  );
  return health.state === "healthy" ? EXIT.ok : EXIT.unhealthy;
}

/** If every server refuses the request, tries again with the user's secret, so that an operator need not name it. */
async function gather(flags: Flags): Promise<readonly ServerRow[]> {
  const options = await clientOptions(flags);
  try {
    using client = new AdminClient(options);
    return await gatherStatus(client, options.endpoints);
  } catch (refusal) {
    const secret = options.secret === undefined ? operatorSecret(flags, process.env) : undefined;
    if (secret === undefined) {
      throw refusal;
    }
    using client = new AdminClient({ ...options, secret });
    const rows = await gatherStatus(client, options.endpoints);
    if (rows.every(({ status }) => status === undefined)) {
      throw refusal; // the secret belongs to another cluster
    }
    return rows;
  }
}
