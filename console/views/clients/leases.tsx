/** Leases, and the keys that end with them. */
import type { JSX } from "preact";
import type { LeaseEntry } from "../../../src/api/gen/clients_pb.ts";
import { countText } from "../../parts/format.ts";
import type { Found } from "./find-leases.ts";
import { bytesText, type ClientsNow, leaseText, timeLeftText } from "./joined.ts";

const SHOWN_MAX = 100;
const KEYS_SHOWN = 3;

type Props = { readonly now: ClientsNow; readonly found: Found | undefined };

export function Leases({ now: { leases, leaseCount }, found }: Props): JSX.Element {
  const shown = leases.slice(0, SHOWN_MAX);
  return (
    <section aria-labelledby="leases">
      <h2 id="leases">Leases</h2>
      {shown.length === 0 ? (
        <p class="soft">{leaseCount === 0 ? "There is no lease." : "No lease was found."}</p>
      ) : (
        <table>
          <thead>
            <tr>
              <th>Lease</th>
              <th>Left</th>
              <th>Keys that end with it</th>
            </tr>
          </thead>
          <tbody>
            {shown.map((lease) => (
              <tr key={String(lease.id)}>
                <td class="mono">{leaseText(lease.id)}</td>
                <td>{timeLeftText(lease)}</td>
                <td class="mono">{keysText(lease)}</td>
              </tr>
            ))}
          </tbody>
        </table>
      )}
      {found?.hasMore === true && <p class="small soft">More leases match: type more of the key, id or client.</p>}
      {found === undefined && leaseCount > shown.length && (
        <p class="small soft">
          The oldest {shown.length} of {countText(leaseCount)}. Search for the others.
        </p>
      )}
    </section>
  );
}

function keysText({ keys, keyCount }: LeaseEntry): string {
  const shown = keys.slice(0, KEYS_SHOWN);
  const more = Number(keyCount) - shown.length;
  return shown.length === 0 ? "none" : `${shown.map(bytesText).join(", ")}${more > 0 ? ` and ${countText(more)} more` : ""}`;
}
