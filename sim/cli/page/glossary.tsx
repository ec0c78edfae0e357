/** What a newcomer needs to read the picture and the narrator's words. */
import type { JSX } from "preact";

const TERMS: ReadonlyArray<readonly [term: string, meaning: string]> = [
  [
    "The picture",
    "Each server is a line, on blue while it coordinates. Messages run between the lines, and end in a cross if they are lost. A dotted one finds no connection, or is still under way at the end. Steps are evenly spaced, and the axis names their times in seconds.",
  ],
  [
    "Above the slider",
    "The whole run. Each server has a line, blue while it coordinates and orange while it is down. The last line shows faults.",
  ],
  ["n1, c0", "A server, and a client."],
  ["slot", "A place in the log. It is decided once a quorum, usually a majority, has accepted the same proposal for it."],
  ["2.3", "A ballot: round 2 of server n3. The higher round wins, and then the higher server."],
  ["prepare, promise", "Phase 1, the election. A server promises to refuse lower ballots, and reports what it has accepted."],
  ["propose, accepted", "Phase 2, once for each slot. A server answers only when the proposal is on its disk."],
  ["nack", "A refusal, with its reason. The reason “failing” comes from the test setting fail_rate, which also ignores messages."],
  ["inform", "The coordinator tells the others up to which slot the log is decided."],
  ["forward", "A server passes a client's write to the coordinator. The write has a number in a session, so it happens only once."],
  ["supportedRead, readIndex", "Before it answers a read, a server asks the coordinator how far the log is decided."],
  [
    "ping, pong",
    "Heartbeats. They tell what is decided too, and confirm the coordinator for a read. They are shown only with the flag --pulse.",
  ],
  [
    "Keys",
    "← and → step, and Space plays. P, N, E and F go to the next picture, note, election and fault, and back with Shift. V goes to the violation.",
  ],
];

export function Glossary({ isOpen }: { readonly isOpen: boolean }): JSX.Element {
  return (
    <details open={isOpen}>
      <summary>How to read this</summary>
      <dl>
        {TERMS.map(([term, meaning]) => (
          <div key={term}>
            <dt>{term}</dt>
            <dd>{meaning}</dd>
          </div>
        ))}
      </dl>
    </details>
  );
}
