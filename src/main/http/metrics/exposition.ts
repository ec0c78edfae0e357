/** All metrics in the text format of Prometheus, version 0.0.4. It must never count anything: the values come with the facts. */

import { etcdMetrics } from "./etcd-metrics.ts";
import type { Facts } from "./facts.ts";
import { ownMetrics } from "./own-metrics.ts";
import { processMetrics } from "./process-metrics.ts";
import { textOf } from "./text-format.ts";

/** The page for one scrape. */
export function exposition(facts: Facts): string {
  return [...ownMetrics(facts), ...etcdMetrics(facts), ...processMetrics()].map(textOf).join("\n");
}
