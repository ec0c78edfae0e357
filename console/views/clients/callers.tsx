/** Who loads the cluster: the rates of each caller, summed over its programs and the servers. A server without counts is named. */
import type { JSX } from "preact";
import { Clients } from "../../../src/api/gen/clients_pb.ts";
import { isQuiet, noRates, type RateRow, type Rates, type Reading, rateText, readingOf, sumOf } from "../../../src/api/operator/traffic.ts";
import { useCluster, useMembers } from "../../members/context.ts";
import { useNews } from "../../members/news.ts";
import { contains } from "../../parts/contains.ts";
import { sizeText } from "../../parts/format.ts";
import { nameOf, textOf } from "../../parts/key-name.ts";
import { Incomplete } from "./incomplete.tsx";

const EVERY_MS = 1000;
const SHOWN_MAX = 10;

/** `text`: only the callers whose name contains it. */
export function Callers({ text }: { readonly text: string }): JSX.Element {
  const members = useMembers();
  const servers = useCluster()?.rows ?? [];
  const { news, flawAt } = useNews<Reading>(EVERY_MS, async (endpoint, kept) =>
    readingOf(await members.askAt(endpoint, Clients.method.traffic, {}), kept?.answer),
  );
  const tables = servers.flatMap((row) => (flawAt(row) === undefined && news.get(row.replicaId)?.table) || []);
  const flaws = servers.flatMap((row) => flawAt(row) ?? (news.get(row.replicaId)?.table ? [] : `${row.endpoint} has only begun to count`));
  const isWanted = ({ name }: RateRow): boolean => contains(textOf(nameOf(name)), text);
  const wanted = tables.map(({ rows, others }) => ({ rows: rows.filter(isWanted), others: text === "" ? others : noRates() }));
  const { rows, others } = sumOf(wanted, "load", SHOWN_MAX);
  const isEmpty = rows.length === 0 && isQuiet(others);
  const isStarting = tables.length === 0 && servers.every((row) => flawAt(row) === undefined);
  return (
    <section aria-labelledby="callers">
      <h2 id="callers">Callers</h2>
      {isStarting && <p class="soft">Counting.</p>}
      {tables.length > 0 && isEmpty && <p class="soft">{text === "" ? "No call was counted." : "No caller matches."}</p>}
      {!isEmpty && (
        <table class="callers">
          <thead>
            <tr>
              <th>User or machine</th>
              <th class="number">Writes/s</th>
              <th class="number">Reads/s</th>
              <th class="number">Refused/s</th>
              <th class="number wide">Other/s</th>
              <th class="number wide">In/s</th>
              <th class="number wide">Out/s</th>
              <th class="number wide">Waiting</th>
            </tr>
          </thead>
          <tbody>
            {rows.map((row, index) => (
              <Row key={index} name={<span class="mono">{textOf(nameOf(row.name))}</span>} rates={row} />
            ))}
            {!isQuiet(others) && <Row name={<span class="soft">all others</span>} rates={others} />}
          </tbody>
        </table>
      )}
      {!isStarting && <Incomplete flaws={flaws} />}
    </section>
  );
}

type RowProps = { readonly name: JSX.Element; readonly rates: Rates & { readonly waiting?: number } };

function Row({ name, rates }: RowProps): JSX.Element {
  return (
    <tr>
      <td>{name}</td>
      <td class="number">{rateText(rates.writes)}</td>
      <td class="number">{rateText(rates.reads)}</td>
      <td class={`number ${rates.refused > 0 ? "fire strong" : ""}`}>{rateText(rates.refused)}</td>
      <td class="number wide">{rateText(rates.otherCalls)}</td>
      <td class="number wide">{sizeText(Math.ceil(rates.bytesIn))}</td>
      <td class="number wide">{sizeText(Math.ceil(rates.bytesOut))}</td>
      <td class="number wide">{rates.waiting === undefined ? "" : rateText(rates.waiting)}</td>
    </tr>
  );
}
