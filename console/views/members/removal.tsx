/** The consequences of removing a member, and the button that does it. */
import type { JSX } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import type { Member, StatusResponse } from "../../../src/api/gen/admin_pb.js";
import { removalLines } from "../../../src/api/operator/removal.js";

type Props = {
  readonly view: StatusResponse;
  readonly member: Member;
  readonly onKeep: () => void;
  readonly onRemove: () => void;
};

export function Removal({ view, member, onKeep, onRemove }: Props): JSX.Element {
  const keep = useRef<HTMLButtonElement>(null);
  useLayoutEffect(() => keep.current?.focus(), []);
  const name = `server ${member.replicaId}`;
  return (
    <section class="note hot" aria-labelledby="removal">
      <h2 id="removal">Remove {name} for good?</h2>
      {removalLines(view, member).map((line) => (
        <p key={line}>{line}</p>
      ))}
      <div class="row">
        <button type="button" class="hot" onClick={onRemove}>
          Remove {name}
        </button>
        <button type="button" ref={keep} onClick={onKeep}>
          Keep it
        </button>
      </div>
    </section>
  );
}
