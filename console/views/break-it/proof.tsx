/** The writing client's results so far, in four figures. "Lost" comes from the checker, and is shown only once a write was checked. */
import type { JSX } from "preact";
import type { Writes } from "../../../src/api/gen/trial_pb.ts";
import { countText, duration } from "../../parts/format.ts";
import { useCalm } from "../../parts/use-calm.ts";

/** `atMs`: when they were reported. */
export function Proof({ writes, atMs }: { readonly writes: Writes | undefined; readonly atMs: number }): JSX.Element {
  const answered = useCalm(writes?.answered ?? 0n, atMs);
  const { errors = 0n, slowestUs = 0, checked = 0n, lost = 0n, evidence = "" } = writes ?? {};
  return (
    <div class="proof">
      <Figure value={countText(answered)} label={answered === 1n ? "write answered" : "writes answered"} />
      <Figure
        value={countText(errors)}
        label={errors === 1n ? "error" : "errors"}
        kind={errors > 0n ? "fire" : ""}
        title="Writes and reads of the test client that were refused, or had no answer after 5 seconds"
      />
      <Figure value={slowestUs === 0 ? "–" : duration(slowestUs)} label="slowest answer" />
      {lost > 0n ? (
        <Figure value={countText(lost)} label={`lost. ${evidence.charAt(0).toUpperCase()}${evidence.slice(1)}`} kind="fire" />
      ) : (
        <Figure
          value="Nothing"
          label={checked === 0n ? "checked yet" : "lost. Every write that was read back is linearizable."}
          kind="blue"
        />
      )}
    </div>
  );
}

type FigureProps = { readonly value: string; readonly label: string; readonly kind?: string; readonly title?: string };

function Figure({ value, label, kind = "", title }: FigureProps): JSX.Element {
  return (
    <p title={title}>
      <b class={kind}>{value}</b> {label}
    </p>
  );
}
