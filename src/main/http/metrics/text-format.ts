/** A metric in the text format of Prometheus, version 0.0.4. Commands use it too, so it must not import the server's metrics. */

import { MICROS_A_SECOND } from "../../../base/time.ts";
import { FIRST_BUCKET_US } from "../../../core/server/meters/durations.ts";
import type { Family, Labels, Sample } from "./family.ts";

const NEEDS_ESCAPE = /["\\\n]/;

/** The lines of one metric. */
export function textOf({ name, type, help, samples }: Family): string {
  let text = `# HELP ${name} ${escaped(help)}\n# TYPE ${name} ${type}\n`;
  for (const sample of samples) {
    text += linesOf(name, sample);
  }
  return text;
}

export function linesOf(name: string, { labels, value }: Sample): string {
  const pairs = pairsOf(labels);
  if (typeof value === "number") {
    return line(name, pairs, value);
  }
  let count = 0;
  const buckets = [...value.buckets].map((inBucket, i, { length }) => {
    count += inBucket;
    const bound = i === length - 1 ? "+Inf" : String((value.boundsUs?.[i] ?? FIRST_BUCKET_US * 2 ** i) / MICROS_A_SECOND);
    return line(`${name}_bucket`, withPair(pairs, "le", bound), count);
  });
  return buckets.join("") + line(`${name}_sum`, pairs, value.totalUs / MICROS_A_SECOND) + line(`${name}_count`, pairs, count);
}

function line(name: string, pairs: string, value: number): string {
  return `${name}${pairs === "" ? "" : `{${pairs}}`} ${value === Number.POSITIVE_INFINITY ? "+Inf" : value}\n`;
}

/** As in etcd, labels are sorted and a bucket's bound comes last: scripts search for them as text. */
function pairsOf(labels: Labels): string {
  const names = Object.keys(labels).sort((one, other) => (other === "le" || (one !== "le" && one < other) ? -1 : 1));
  return names.reduce((pairs, name) => withPair(pairs, name, labels[name] ?? ""), "");
}

function withPair(pairs: string, name: string, text: string): string {
  const value = NEEDS_ESCAPE.test(text) ? escaped(text).replaceAll('"', '\\"') : text;
  return `${pairs}${pairs === "" ? "" : ","}${name}="${value}"`;
}

function escaped(text: string): string {
  return text.replaceAll("\\", "\\\\").replaceAll("\n", "\\n");
}
