/** The button that ends the page's login. */
import type { JSX } from "preact";
import { useMembers } from "../members/context.js";
import { storeLogin } from "../members/token.js";
import { shownText } from "../parts/key-name.js";

/** Loading the page again drops all that it held. */
export function Logout(): JSX.Element | null {
  const { user, token } = useMembers().identity;
  const logOut = (): void => {
    storeLogin(sessionStorage, { user: "", token: "" });
    history.replaceState(null, "", "#"); // the address may name a key
    location.reload();
  };
  return token === "" ? null : (
    <button type="button" class="bare small logout" onClick={logOut}>
      Log out <span class="strong">{shownText(user)}</span>
    </button>
  );
}
