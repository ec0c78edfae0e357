/** Watches, and whether their clients keep up. */
import type { JSX } from "preact";
import { countText } from "../../parts/format.ts";
import { shownText } from "../../parts/key-name.ts";
import { Incomplete } from "./incomplete.tsx";
import { type ClientsNow, rangeText, type Watch } from "./joined.ts";

const SHOWN_MAX = 100;

type Props = {
  readonly now: ClientsNow;
  readonly isSearch: boolean;
  readonly flaws: readonly unknown[];
};

export function Watches({ now: { watches, watchCount, watchesUnread }, isSearch, flaws }: Props): JSX.Element {
  const shown = watches.slice(0, SHOWN_MAX);
  return (
    <section aria-labelledby="watches">
      <h2 id="watches">Watches</h2>
      {shown.length === 0 ? (
        <p class="soft">No watch was found.</p>
      ) : (
        <table>
          <thead>
            <tr>
              <th>Keys</th>
              <th>Client</th>
              <th class="wide">At server</th>
              <th class="number">Behind</th>
              <th>State</th>
            </tr>
          </thead>
          <tbody>
            {shown.map((watch, index) => (
              <tr key={index}>
                <td class="mono">{rangeText(watch)}</td>
                <td>{shownText(watch.client)}</td>
                <td class="wide">{watch.endpoint}</td>
                <td class={`number ${watch.state === "full" ? "fire strong" : ""}`}>{countText(watch.behind)}</td>
                <td>
                  <State of={watch} />
                </td>
              </tr>
            ))}
          </tbody>
        </table>
      )}
      {watchCount > shown.length && (
        <p class="small soft">
          {shown.length} of {countText(watchCount)}
          {isSearch && " that match"}, those that lag first.
        </p>
      )}
      {watchesUnread > 0 && <p class="small soft">Not looked at, because a server has too many: {countText(watchesUnread)}.</p>}
      <Incomplete flaws={flaws} />
    </section>
  );
}

function State({ of: { state } }: { readonly of: Watch }): JSX.Element {
  if (state !== "full") {
    return <span class="soft">{state === "live" ? "keeps up" : "catches up"}</span>;
  }
  return (
    <>
      <span class="fire">Reads too slowly.</span> Once its next revision is compacted, it must start again.
    </>
  );
}
