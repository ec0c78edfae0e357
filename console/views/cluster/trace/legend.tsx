/** The legend of the diagram. */
import type { JSX } from "preact";
import { isSlow, type Picture } from "./picture.ts";

/** The classes of each line, and its meaning. */
type Lines = ReadonlyArray<readonly [kind: string, text: string]>;

const LINES: Readonly<Record<Picture["kind"], Lines>> = {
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
  return <Keys lines={[...LINES[kind], DISK, ...(disks.some(isSlow) ? [SLOW_DISK] : [])]} />;
}

export function Keys({ lines }: { readonly lines: Lines }): JSX.Element {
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
