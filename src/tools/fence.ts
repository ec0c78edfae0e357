/** `fence`: stops all writes to an etcd or a Synod, or lets them in again. */

import { flagsAgain } from "../connect/flags-again.ts";
import { settingLookup } from "../connect/options.ts";
import { fenceWarning, liftFence, raiseFence } from "../mirror/fence.ts";
import { asTyped } from "../terminal/as-typed.ts";
import { isSet } from "../terminal/flags.ts";
import { note, warn } from "../terminal/output/print.ts";
import type { Command, StoreJob } from "./frame/command.ts";

/** The last step on the old store before a move. */
export const fence: Command = {
  name: "fence",
  needs: "store",
  summary: "stop all writes, and print the last revision",
  flags: { "--lift": "let writes in again" },
  formats: ["simple", "json"],
  run: (job) => (isSet(job.flags, "lift") ? lift(job) : raise(job)),
};

async function raise({ caller, flags, show }: StoreJob): Promise<void> {
  const again = flagsAgain(settingLookup(flags, process.env));
  const warning = await fenceWarning(caller);
  if (warning !== undefined) {
    warn(warning);
  }
  const revision = await raiseFence(caller, again);
  await show({ simple: () => [`Fenced at revision ${revision}.`], json: () => ({ fenced: true, revision }) });
  note("Reads and lease renewals go on, so stop every member before clients write to another store.");
  note(`To let writes in again: ${asTyped("synod fence")} --lift${again}`);
}

async function lift({ caller, show }: StoreJob): Promise<void> {
  const lifted = await liftFence(caller);
  await show({ simple: () => [lifted ? "The fence is lifted." : "There was no fence."], json: () => ({ fenced: false, lifted }) });
}
