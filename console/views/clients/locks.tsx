/** Locks and elections: who holds them, and who waits. */
import type { JSX } from "preact";
import type { Found } from "./find-leases.ts";
import { bytesText, type ClientsNow, claimText, timeLeftText, waitingText } from "./joined.ts";

const MORE = "There may be more: search for them. A lock for which thousands wait is never listed.";
const MORE_FOUND = "There may be more: these are from the leases below. A lock for which thousands wait is never listed.";

type Props = { readonly now: ClientsNow; readonly found: Found | undefined };

export function Locks({ now: { locks, moreLocks, addresses }, found }: Props): JSX.Element {
  return (
    <section aria-labelledby="locks">
      <h2 id="locks">Locks</h2>
      {locks.length === 0 ? (
        <p class="soft">No lock was found.</p>
      ) : (
        <table>
          <thead>
            <tr>
              <th>Lock</th>
              <th>Held by</th>
              <th>Lease</th>
              <th>Waiting</th>
            </tr>
          </thead>
          <tbody>
            {locks.map((lock, index) => {
              const [holder] = lock.claims;
              const name = bytesText(lock.name);
              return (
                <tr key={index}>
                  <td class="mono">{name}</td>
                  <td>{holder === undefined ? "nobody" : claimText(holder, addresses)}</td>
                  <td>{lock.lease === undefined ? "–" : timeLeftText(lock.lease)}</td>
                  <td>{waitingText(lock, addresses)}</td>
                </tr>
              );
            })}
          </tbody>
        </table>
      )}
      {(moreLocks || found?.hasMore === true) && <p class="small soft">{found === undefined ? MORE : MORE_FOUND}</p>}
    </section>
  );
}
