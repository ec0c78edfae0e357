/** The cluster view: a verdict, the trace of one write, rates, and recent events. */
import type { JSX } from "preact";
import { useCluster } from "../../members/context.ts";
import { Lately } from "./lately.tsx";
import { Rates } from "./rates/rates.tsx";
import { Follow } from "./trace/follow.tsx";
import { VerdictView } from "./verdict.tsx";
import "./cluster.css";

export function ClusterView(): JSX.Element {
  const cluster = useCluster();
  if (cluster === undefined) {
    return <p class="wrap soft">Asking the servers ...</p>;
  }
  return (
    <div class="wrap cluster">
      <VerdictView cluster={cluster} />
      <Follow />
      <Rates />
      <Lately />
    </div>
  );
}
