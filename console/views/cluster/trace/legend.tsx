/** The legend of the diagram. */
import type { JSX } from "preact";
import { isSlow, type Picture } from "./picture.js";

const LINES: Readonly<Record<Picture["kind"], ReadonlyArray<readonly [kind: string, text: string]>>> = {
  write: [
    ["arrow propose", "Propose"],
    ["arrow accepted", "Accepted"],
    ["arrow inform", "Inform"],
  ],
  election: [
    ["arrow prepare", "Prepare, Propose"],
    ["arrow promise", "Promise, Accepted"],
  ],
};

const DISK = ["disk", "disk"] as const;
const SLOW_DISK = ["disk slow", "slow disk"] as const;

export function Legend({ kind, disks }: Pick<Picture, "kind" | "disks">): JSX.Element {
  const lines = [...LINES[kind], DISK, ...(disks.some(isSlow) ? [SLOW_DISK] : [])];
  return (
    <span class="legend small soft" aria-hidden="true">
      {lines.map(([name, text]) => (
        <span key={text}>
          <svg width="22" height="10" aria-hidden="true">
            <g class={name}>
              <path class={name} d="M0 5h22" />
            </g>
          </svg>
          {text}
        </span>
      ))}
    </span>
  );
}
