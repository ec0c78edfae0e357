/** `synod status`: one row for each server that can be found. The exit status is 5 unless the cluster is healthy. */

import { gatherStatus, probing, runs, type ServerRow } from "../../api/operator/gather.ts";
import { judge } from "../../api/operator/health.ts";
import { causeCodesOf } from "../../client/calls/call-error.ts";
import { StoreError } from "../../client/error.ts";
import { statusOptions } from "../../connect/client-options.ts";
import { StatusClient } from "../../connect/status-client.ts";
import { toCliError } from "../../connect/synod-failures.ts";
import { asTyped } from "../../terminal/as-typed.ts";
import { EXIT } from "../../terminal/errors.ts";
import { type Flags, textFlag } from "../../terminal/flags.ts";
import { painter } from "../../terminal/output/table.ts";
import { renderStatus } from "./view.ts";

/** Prints the table. Resolves to 0 only if the cluster is healthy. */
export async function runStatus(flags: Flags): Promise<number> {
  const options = await statusOptions(flags);
  using client = new StatusClient({ ...options, waitForStartMs: 0 });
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
