/** Locks and elections: who holds them, and who waits. */
import type { JSX } from "preact";
import { bytesText, type ClientsNow, claimText, waitingText } from "./joined.js";
import { TimeLeft } from "./time-left.js";

export function Locks({ now: { locks, moreLocks, addresses } }: { readonly now: ClientsNow }): JSX.Element {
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
            {locks.map((lock) => {
              const [holder] = lock.claims;
              const name = bytesText(lock.name);
              return (
                <tr key={name}>
                  <td class="mono">{name}</td>
                  <td>{holder === undefined ? "nobody" : claimText(holder, addresses)}</td>
                  <td>
                    <TimeLeft lease={lock.lease} />
                  </td>
                  <td>{waitingText(lock, addresses)}</td>
                </tr>
              );
            })}
          </tbody>
        </table>
      )}
      {moreLocks && <p class="small soft">There may be more: only the oldest leases are searched, and no lock for which thousands wait.</p>}
    </section>
  );
}
