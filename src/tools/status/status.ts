/** `synod status`: one row for each server that can be found. The exit status is 5 unless the cluster is healthy. */

import { causeCodesOf } from "../../client/calls/call-error.js";
import { StoreError } from "../../client/error.js";
import { operatorSecret } from "../../main/settings/operator-secret.js";
import { asTyped } from "../../terminal/as-typed.js";
import { CliError, EXIT } from "../../terminal/errors.js";
import { type Flags, textFlag } from "../../terminal/flags.js";
import { warn } from "../../terminal/output/print.js";
import { painter } from "../../terminal/output/table.js";
import { clientOptions } from "../common/connect/client-options.js";
import { StatusClient } from "../common/connect/status-client.js";
import { toCliError } from "../common/connect/synod-failures.js";
import { gatherStatus, probing, runs, type ServerRow } from "../common/operator/gather.js";
import { judge } from "../common/operator/health.js";
import { renderStatus } from "./view.js";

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
  const codes = rows.flatMap(({ failure }) => causeCodesOf(failure));
  const { hint = "" } = toCliError(new StoreError(errors, { code: "connection", endpoint: rows[0]?.endpoint }, { codes }));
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
