/** A queue that the user has named. The store cannot tell an empty queue from a mistyped name. */
import type { Queue, QueueStatus } from "../../client/api.ts";
import { bytes } from "../../client/codecs.ts";
import { asTyped } from "../../terminal/as-typed.ts";
import { badArgument } from "../../terminal/errors.ts";
import { warn } from "../../terminal/output/print.ts";
import { quote } from "../../terminal/output/text.ts";
import type { StoreJob } from "../frame/command.ts";

export function queueOf({ client }: StoreJob, name: string): Queue<Uint8Array> {
  if (name === "" || !name.isWellFormed()) {
    throw badArgument(`${quote(name)} is not a queue's name; expected text in UTF-8`, "synod queue\nlists the queues");
  }
  return client.as(bytes).queue(name);
}

export function isUnused({ waiting, running, failed, workers }: QueueStatus): boolean {
  return waiting + running + failed + workers === 0;
}

export function warnOfUnused(name: string): void {
  warn(`the queue ${quote(name)} has no job and no worker. Is that its name? ${asTyped("synod queue")} lists the queues in use.`);
}
