/** Shows how many voters have accepted or promised. The bar marks the quorum. */
import type { JSX } from "preact";

const STEP = 14;
const BAR_ROOM = 3;

type Props = {
  readonly have: number;
  readonly of: number;
  /** A majority by default. Half is enough with the voter that breaks ties. */
  readonly needed?: number;
};

export function Pebbles({ have, of, needed = Math.floor(of / 2) + 1 }: Props): JSX.Element | null {
  if (of === 0) {
    return null;
  }
  const xOf = (index: number): number => 6 + index * STEP + (index >= needed ? BAR_ROOM : 0);
  const bar = xOf(needed - 1) + STEP / 2 + BAR_ROOM / 2;
  const width = xOf(of - 1) + 6;
  return (
    <svg class="pebbles" width={width} height="18" role="img" aria-label={`${have} of ${of}, ${needed} needed`}>
      {Array.from({ length: of }, (_, index) => (
        <circle key={index} cx={xOf(index)} cy="9" r="4.6" class={index < have ? "full" : ""} />
      ))}
      {of > needed && <path d={`M${bar} 1v16`} />}
    </svg>
  );
}
