/** Tells where the page can be loaded once the server that it came from is gone. */
import type { JSX } from "preact";
import { useCluster, useMembers } from "../members/context.ts";
import { storeLogin } from "../members/token.ts";

export function NewHome(): JSX.Element | null {
  const members = useMembers();
  const origin = useCluster()?.newHome;
  // The tab's storage belongs to this address. The token is not in the link, which people may copy.
  const takeTokenAlong = (event: MouseEvent): void => {
    const { hasConsoleToken, token, user } = members.identity;
    if (event.ctrlKey || event.metaKey || event.shiftKey) {
      return;
    }
    // A logout at the new address could not clear the token, and Back would lead to it. The user may yet choose to stay with her drafts.
    storeLogin({ user, token: "" });
    if (hasConsoleToken) {
      event.preventDefault();
      location.assign(`${origin}/#token=${encodeURIComponent(token)}`);
    }
  };
  return origin === undefined ? null : (
    <p class="new-home small" role="status">
      This page came from {location.host}, which does not answer now. Open it at{" "}
      <a href={`${origin}/${location.hash}`} onClick={takeTokenAlong}>
        {origin}
      </a>
      .
    </p>
  );
}
