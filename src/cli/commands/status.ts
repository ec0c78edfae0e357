/** `synod status`: one row for each server that can be found. The exit status is 5 unless the cluster is healthy. */

import { asTyped } from "../../../packages/client/src/ctl/frame/as-typed.js";
import { CliError, EXIT } from "../../../packages/client/src/ctl/frame/errors.js";
import { type Flags, textFlag } from "../../../packages/client/src/ctl/frame/flags.js";
import { warn } from "../../../packages/client/src/ctl/output/print.js";
import { painter } from "../../../packages/client/src/ctl/output/table.js";
import { StoreError } from "../../../packages/client/src/error.js";
import { gatherStatus, probing, runs, type ServerRow } from "../../operator/gather.js";
import { judge } from "../../operator/health.js";
import { operatorSecret } from "../../settings/operator-secret.js";
import { clientOptions } from "../client-options.js";
import { toCliError } from "../failures.js";
import { StatusClient } from "../status-client.js";
import { renderStatus } from "../views/status.js";

/** Prints the table. Resolves to 0 only if the cluster is healthy. */
export async function runStatus(flags: Flags): Promise<number> {
  const options = await clientOptions(flags);
  using client = new StatusClient({ ...options, waitForStartMs: 0 }, () => options.secret ?? spareSecret(flags));
  const rows = await gatherStatus(probing(client), options.endpoints);
  const health = judge(rows);
  const format = textFlag(flags, "writeOut");
  if (format !== "json" && format !== "simple" && !rows.some(runs)) {
    process.stdout.write(silenceText(health.summary, rows));
    return EXIT.unhealthy;
  }
  process.stdout.write(
    renderStatus(rows, health, {
      format: format === "json" || format === "simple" ? format : "table",
      columns: process.stdout.isTTY ? process.stdout.columns : undefined,
      paint: painter(process.stdout, process.env),
    }),
  );
  return health.state === "healthy" ? EXIT.ok : EXIT.unhealthy;
}

/** A table would be empty, and only repeat the one fact. */
function silenceText(summary: string, rows: readonly ServerRow[]): string {
  const errors = rows.map(({ endpoint, error = "" }) => (error.includes(endpoint) ? error : `${endpoint}: ${error}`)).join("; ");
  const { hint = "" } = toCliError(new StoreError(errors, { code: "connection" }));
  return asTyped(`${summary}: ${errors}\ntry: ${hint.replaceAll("\n", "\n     ")}\n`);
}

/** The user's secret, so that an operator need not name it. One that cannot be used must not hide what the servers said. */
function spareSecret(flags: Flags): string | undefined {
  try {
    return operatorSecret(flags, process.env);
  } catch (error) {
    if (!(error instanceof CliError)) {
      throw error;
    }
    warn(`the secret is not tried: ${error.message}; try ${error.hint}`);
    return undefined;
  }
}
