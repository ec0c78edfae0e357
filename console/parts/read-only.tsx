/** Tells people why a view's buttons are disabled, and what they need. */
import type { JSX } from "preact";
import { useMembers } from "../members/context.ts";

export function ReadOnly(): JSX.Element | null {
  return useMembers().identity.mayWrite ? null : (
    <p class="small soft">
      Read only: this page has no token. Open the address that <code>synod console</code> prints.
    </p>
  );
}

/** Tells a user without the role root what needs it. */
export function NeedsRoot({ what }: { readonly what: string }): JSX.Element | null {
  return useMembers().identity.isLimited ? (
    <p class="note">
      {what} needs the role root. Log in as a user who has it, or open the address that <code>synod console</code> prints.
    </p>
  ) : null;
}
