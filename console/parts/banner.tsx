/** A message at the top of the page, which stays until it is dismissed. */
import type { ComponentChildren, JSX } from "preact";

type Props = { readonly isHot: boolean; readonly children: ComponentChildren; readonly onDismiss: () => void };

export function Banner({ isHot, children, onDismiss }: Props): JSX.Element {
  return (
    <div class="wrap banner">
      <p class={isHot ? "note hot" : "note"}>{children}</p>
      <button type="button" onClick={onDismiss}>
        Dismiss
      </button>
    </div>
  );
}
