/** Says that what a view shows has stopped following the cluster, and why. */
import type { JSX } from "preact";
import { messageOf } from "../../src/base/errors.ts";

/** `error`: that of the view's latest poll; undefined while it works. */
export function Old({ error }: { readonly error: unknown }): JSX.Element | null {
  return error === undefined ? null : (
    <p class="note hot old" role="alert">
      This may be out of date: {messageOf(error).replace(/\.$/, "")}. The page tries again.
    </p>
  );
}
