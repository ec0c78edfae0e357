/** The results of the scenarios of test/tools/real/, from their printed outputs. Pure. */
import { tableOf } from "../../test/support/page.ts";
import { ratioText } from "../common/chart.ts";

/** The outputs of one scenario on both stores. */
export type Played = {
  readonly name: string;
  readonly synod: string;
  readonly etcd: string;
};

const HEADS = ["Synod / etcd", "CPU, s", "ratio", "duration, s", "memory, MiB", "disk, MiB"];

function figure(output: string, title: string): number {
  const found = new RegExp(`^${title} +([\\d.]+)`, "m").exec(output)?.[1];
  if (found === undefined) {
    throw new Error(`the output of a scenario has no line "${title}"`);
  }
  return Number(found);
}

const cpuRatio = ({ synod, etcd }: Played): number => figure(synod, "CPU time") / figure(etcd, "CPU time");

export function scenarioTable(all: readonly Played[]): string {
  const lines = all.map((played) => {
    const both = (title: string): string => `${figure(played.synod, title)} / ${figure(played.etcd, title)}`;
    return [played.name, both("CPU time"), `**${ratioText(cpuRatio(played))}**`, ...["duration", "resident memory", "disk"].map(both)];
  });
  return tableOf(HEADS, lines);
}
