/** `synod status`: one row for each server that can be found. The exit status is 5 unless the cluster is healthy. */

import { type Asker, gatherStatus, probing, runs, type ServerRow } from "../../api/operator/gather.ts";
import { judge } from "../../api/operator/health.ts";
import { causeCodesOf, failedBy, hasServerCode } from "../../client/calls/call-error.ts";
import { hasCode } from "../../client/checks.ts";
import { StoreError } from "../../client/error.ts";
import { type AdminClient, refusalOf } from "../../connect/admin-client.ts";
import { toCliError } from "../../connect/synod-failures.ts";
import { REFUSED } from "../../grpc/tls/reasons.ts";
import { asTyped } from "../../terminal/as-typed.ts";
import { EXIT, renderHint } from "../../terminal/errors.ts";
import { textFlag } from "../../terminal/flags.ts";
import { print } from "../../terminal/output/print.ts";
import { stdoutPainter, terminalColumns } from "../../terminal/output/screen.ts";
import type { AdminJob } from "../frame/command.ts";
import { renderStatus } from "./view.ts";

/** Prints the table. Resolves to 0 only if the cluster is healthy. */
export async function runStatus(job: AdminJob): Promise<number> {
  const admin = await job.admin("status");
  const rows = await gatherStatus(probing(askerOf(admin)), admin.options.endpoints);
  if (rows.every(({ failure }) => hasCode(failure, "unsupported"))) {
    throw rows[0]?.failure; // servers answer, but they are not Synod's
  }
  const health = judge(rows);
  const wanted = textFlag(job.flags, "writeOut");
  const format = wanted === "json" || wanted === "simple" ? wanted : "table";
  if (format === "table" && !rows.some(runs)) {
    await print([silenceText(health.summary, rows)]);
    return EXIT.unhealthy;
  }
  const text = renderStatus(rows, health, { format, columns: terminalColumns(), paint: stdoutPainter() }).trimEnd();
  await print([format === "table" ? { painted: text } : text]);
  return health.state === "healthy" ? EXIT.ok : EXIT.unhealthy;
}

/** Asks through `admin`, and tells what its failures say about a server. */
export function askerOf(admin: AdminClient): Asker {
  return {
    status: (options) => admin.status(options),
    refusalOf,
    isStarting: (error) => hasServerCode(error, "starting"),
    lacksTls: (error) => error instanceof StoreError && (failedBy(error, REFUSED.noTls) || failedBy(error, REFUSED.noCommonCipher)),
  };
}

/** A table would be empty, and only repeat the one fact. */
function silenceText(summary: string, rows: readonly ServerRow[]): string {
  const errors = rows.map(({ endpoint, error = "" }) => (error.includes(endpoint) ? error : `${endpoint}: ${error}`)).join("; ");
  const codes = rows.flatMap((row) => causeCodesOf(row.failure));
  const failure = toCliError(new StoreError(errors, { code: "connection", endpoint: rows[0]?.endpoint }, { codes }));
  return `${asTyped(`${summary}: ${errors}`)}\n${renderHint(failure)}`.trimEnd();
}
