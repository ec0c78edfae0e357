/** All metrics in the text format of Prometheus, version 0.0.4. It must never count anything: the values come with the facts. */

import { MICROS_A_SECOND } from "../../../base/time.js";
import { FIRST_BUCKET_US } from "../../../core/server/meters/durations.js";
import { etcdMetrics } from "./etcd-metrics.js";
import type { Facts } from "./facts.js";
import type { Family, Labels, Sample } from "./family.js";
import { ownMetrics } from "./own-metrics.js";
import { processMetrics } from "./process-metrics.js";

/** The page for one scrape. */
export function exposition(facts: Facts): string {
  return [...ownMetrics(facts), ...etcdMetrics(facts), ...processMetrics()].map(textOf).join("\n");
}

/** The lines of one metric. */
export function textOf({ name, type, help, samples }: Family): string {
  const lines = [`# HELP ${name} ${escaped(help)}`, `# TYPE ${name} ${type}`, ...samples.flatMap((sample) => linesOf(name, sample))];
  return `${lines.join("\n")}\n`;
}

function linesOf(name: string, { labels, value }: Sample): readonly string[] {
  if (typeof value === "number") {
    return [line(name, labels, value)];
  }
  let count = 0;
  const buckets = [...value.buckets].map((inBucket, i, { length }) => {
    count += inBucket;
    const bound = i === length - 1 ? "+Inf" : String((value.boundsUs?.[i] ?? FIRST_BUCKET_US * 2 ** i) / MICROS_A_SECOND);
    return line(`${name}_bucket`, { ...labels, le: bound }, count);
  });
  return [...buckets, line(`${name}_sum`, labels, value.totalUs / MICROS_A_SECOND), line(`${name}_count`, labels, count)];
}

function line(name: string, labels: Labels, value: number): string {
  // As in etcd, labels are sorted and a bucket's bound comes last: scripts search for them as text.
  const sorted = Object.entries(labels).sort(([one], [other]) => (other === "le" || (one !== "le" && one < other) ? -1 : 1));
  const pairs = sorted.map(([label, text]) => `${label}="${escaped(text).replaceAll('"', '\\"')}"`);
  return `${name}${pairs.length === 0 ? "" : `{${pairs.join(",")}}`} ${value === Number.POSITIVE_INFINITY ? "+Inf" : value}`;
}

function escaped(text: string): string {
  return text.replaceAll("\\", "\\\\").replaceAll("\n", "\\n");
}
