/** Shows the page, or the login form from the moment that the servers want one. It must never leave one user's data for the next. */
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { Identity } from "../members/identity.js";
import type { Members } from "../members/members.js";
import { storeLogin } from "../members/token.js";
import { Login } from "./login.js";
import { Shell } from "./shell.js";

export function Gate({ members }: { readonly members: Members }): JSX.Element {
  const [ended, setEnded] = useState<Identity>();
  members.onLoginNeeded = (identity) => setEnded((first) => first ?? identity);
  if (ended === undefined) {
    return <Shell members={members} />;
  }
  const onLogin = (login: { readonly user: string; readonly token: string }): void => {
    storeLogin(sessionStorage, login);
    if (ended.token !== "" && ended.user !== login.user) {
      location.reload(); // drops the drafts of the one before
      return;
    }
    members.identity = new Identity(login.token, login.user);
    setEnded(undefined);
  };
  return <Login members={members} earlier={ended.user} onLogin={onLogin} />;
}
