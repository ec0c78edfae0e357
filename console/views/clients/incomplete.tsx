import type { JSX } from "preact";
import { messageOf } from "../../../src/base/errors.ts";

/** Says why a list lacks the part of some servers. */
export function Incomplete({ flaws }: { readonly flaws: readonly unknown[] }): JSX.Element[] {
  return flaws.map((flaw, index) => (
    <p key={index} class="small fire">
      Incomplete: {messageOf(flaw).replace(/\.$/, "")}.
    </p>
  ));
}
