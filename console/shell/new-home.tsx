/** Tells where the page can be loaded once the server that it came from is gone. */
import type { JSX } from "preact";
import { useCluster, useMembers } from "../members/context.ts";
import type { Identity } from "../members/identity.ts";
import { storeLogin } from "../members/token.ts";

/** Opens the same view at another server. The tab's storage belongs to this address, so the token of `synod console` goes along. */
export function moveTo(origin: string, { hasConsoleToken, token, user }: Identity): void {
  // A logout at the new address could not clear the token, and Back would lead to it. The user may yet choose to stay with her drafts.
  storeLogin({ user, token: "" });
  location.assign(`${origin}/${hasConsoleToken ? `#token=${token}` : ""}${location.hash}`);
}

export function NewHome(): JSX.Element | null {
  const members = useMembers();
  const origin = useCluster()?.newHome;
  if (origin === undefined) {
    return null;
  }
  // The token is not in the link, which people may copy.
  const onClick = (event: MouseEvent): void => {
    if (!(event.ctrlKey || event.metaKey || event.shiftKey)) {
      event.preventDefault();
      moveTo(origin, members.identity);
    }
  };
  return (
    <p class="new-home small" role="status">
      This page came from {location.host}, which does not answer now. If that server is removed, the others soon refuse the page. Open it at{" "}
      <a href={`${origin}/${location.hash}`} onClick={onClick}>
        {origin}
      </a>
      .
    </p>
  );
}
