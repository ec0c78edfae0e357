/** Tells a visitor without a token why a view's buttons are disabled, and how to get one. */
import type { JSX } from "preact";
import { useMembers } from "../members/context.js";

export function ReadOnly(): JSX.Element | null {
  return useMembers().isOperator ? null : (
    <p class="small soft">
      Read only: this page has no token. Open the address that <code>synod console</code> prints.
    </p>
  );
}
