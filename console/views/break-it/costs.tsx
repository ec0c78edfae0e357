/** Shows the cost of each fault, and exports the equivalent commands and the client's history. */
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { type ProgressResponse, Trial } from "../../../src/api/gen/trial_pb.ts";
import { messageOf } from "../../../src/base/errors.ts";
import { timeOfDay } from "../../parts/format.ts";
import { commandsOf } from "./commands.ts";
import type { Messenger } from "./messenger.ts";

const FILE = "synod-history.jsonl";

export function Costs({ now, messenger }: { readonly now: ProgressResponse; readonly messenger: Messenger }): JSX.Element {
  const { costs, tokenCommand } = now;
  const [note, setNote] = useState("");
  const tell = (work: Promise<void>, done: string): void => {
    work.then(
      () => setNote(done),
      (error: unknown) => setNote(messageOf(error)),
    );
  };
  return (
    <section aria-labelledby="break-costs">
      <div class="row head">
        <h2 id="break-costs">What it cost</h2>
        <span class="push" />
        {tokenCommand !== "" && (
          <button
            type="button"
            class="bare small"
            disabled={costs.length === 0 || navigator.clipboard === undefined}
            onClick={() => tell(navigator.clipboard.writeText(commandsOf(costs, tokenCommand)), "Copied.")}
          >
            Copy commands
          </button>
        )}
        <button
          type="button"
          class="bare small"
          onClick={() => tell(saveHistory(messenger), `Saved. To check it yourself: synod check-history ${FILE}`)}
        >
          Save history
        </button>
      </div>
      <p role="status" class="small soft">
        {note}
      </p>
      <p class="small soft">
        {costs.length === 0 ? "Faults will be listed here." : "As the test client saw it. Other clients may fare differently."}
        {Number(costs[0]?.number) > costs.length && ` Only the last ${costs.length} faults are kept.`}
      </p>
      <ol aria-live={costs.some(({ isOpen }) => isOpen) ? "off" : "polite"}>
        {costs.map(({ number, atMs, cause, result, isOpen }) => (
          <li key={String(number)}>
            <span class="strong">{cause}</span> <time class="soft small">{timeOfDay(Number(atMs))}</time>
            <br />
            <span class={isOpen ? "fire" : ""}>{result}</span>
          </li>
        ))}
      </ol>
    </section>
  );
}

async function saveHistory(messenger: Messenger): Promise<void> {
  const parts: string[] = [];
  let from = 0n;
  do {
    const { lines, next } = await messenger.ask(Trial.method.history, { from });
    parts.push(lines);
    from = next;
  } while (from !== 0n);
  const link = document.createElement("a");
  link.href = URL.createObjectURL(new Blob(parts, { type: "application/jsonl" }));
  link.download = FILE;
  link.click();
  URL.revokeObjectURL(link.href);
}
