/** `synod archive run`. */

import { openBucket } from "../../archive/bucket/open.ts";
import { encryptTo } from "../../archive/format/encryption.ts";
import { Archiver } from "../../archive/record/archiver.ts";
import { metricsText } from "../../archive/record/metrics.ts";
import { etcdCluster } from "../../follow/etcd-cluster.ts";
import { serveMetrics } from "../../follow/metrics.ts";
import { NodeClock } from "../../main/adapters/node-clock.ts";
import { NodeRandom } from "../../main/adapters/node-random.ts";
import { badArgument, EXIT } from "../../terminal/errors.ts";
import { type Flags, listFlag, textFlag } from "../../terminal/flags.ts";
import { note } from "../../terminal/output/print.ts";
import { progressLine } from "../../terminal/output/progress.ts";
import { interruption } from "../../terminal/signals.ts";
import type { Job } from "../frame/command.ts";
import { durationFlag } from "./options.ts";

const DAY_MS = 86_400_000;
/** After a signal, requests to S3 are ended at this time. Kubernetes kills a process after 30 s. */
const LAST_WRITES_MS = 25_000;

/** Resolves to the exit status. */
export async function runArchive({ args: [url = ""], flags, program, dial }: Job): Promise<number> {
  const everyMs = durationFlag(flags, "every") ?? 10_000;
  if (everyMs > DAY_MS) {
    throw badArgument("--every is longer than a day", "--every 10s");
  }
  const settings = {
    everyMs,
    baseEveryMs: durationFlag(flags, "base-every") ?? DAY_MS,
    keepMs: durationFlag(flags, "keep", { allowsForever: true }),
    recipients: commaListFlag(flags, "recipient"),
    newCluster: textFlag(flags, "newCluster"),
    endTimelines: commaListFlag(flags, "endTimeline").filter((text) => text !== ""),
  };
  const encrypt = settings.recipients.length === 0 ? undefined : await encryptTo(settings.recipients);
  const giveUp = new AbortController();
  const bucket = await openBucket(url, { signal: giveUp.signal });
  const connection = await program.connection(flags);
  // The archiver waits by itself. It also tells clusters apart, and stops at another with advice of its own. That is too late for a
  // password, so one goes only to the servers that it began with.
  const own = { waitForStartMs: 0, follows: undefined, discover: connection.follows !== undefined && connection.login === undefined };
  const caller = dial({ ...connection, ...own });
  const stop = interruption();
  stop.addEventListener("abort", () => setTimeout(() => giveUp.abort(stop.reason), LAST_WRITES_MS).unref());
  const warn = (text: string): void => log(`Warning: ${text}`);
  const ports = { bucket, cluster: etcdCluster(caller), clock: new NodeClock(), random: new NodeRandom(), encrypt };
  const archiver = new Archiver({ ...settings, ...ports, stop, note: log, warn, onProgress: progressLine("Saving a base") });
  const address = textFlag(flags, "metrics");
  const server = address === undefined ? undefined : await serveMetrics(address, () => metricsText(archiver.status));
  try {
    await archiver.run();
    log(`Stopped. ${bucket.url} reaches revision ${archiver.status.revision}.`);
    return EXIT.ok;
  } finally {
    giveUp.abort();
    server?.close().closeAllConnections();
  }
}

/** The flag may be repeated, and take several values with commas. */
function commaListFlag(flags: Flags, name: string): readonly string[] {
  return listFlag(flags, name).flatMap((list) => list.split(",").map((one) => one.trim()));
}

function log(text: string): void {
  note(`${new Date().toISOString()} ${text}`);
}
