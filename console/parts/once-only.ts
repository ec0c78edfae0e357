/** Ignores the second click of a double click, which was aimed at the button that stood here before. */
export function onceOnly(act: () => void): (event: MouseEvent) => void {
  return ({ detail }) => (detail > 1 ? undefined : act());
}
