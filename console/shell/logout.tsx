/** The button that ends the page's login. */
import { createContext, type JSX } from "preact";
import { useContext } from "preact/hooks";
import { useCluster, useMembers } from "../members/context.ts";
import type { Cluster } from "../members/members.ts";
import { shownText } from "../parts/key-name.ts";

/** Logs out at the servers of `cluster`. */
export const LogoutContext = createContext<(cluster: Cluster | undefined) => void>(() => {});

export function Logout(): JSX.Element | null {
  const { user, token } = useMembers().identity;
  const cluster = useCluster();
  const logOut = useContext(LogoutContext);
  return token === "" ? null : (
    <button type="button" class="bare small logout" onClick={() => logOut(cluster)}>
      Log out <span class="strong">{shownText(user)}</span>
    </button>
  );
}
