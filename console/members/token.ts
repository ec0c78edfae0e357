/**
 * The page's token: that of a login, or one made from the cluster's secret and passed in the fragment of the page's address, which
 * browsers send to nobody. It must never stay in the address bar, where people copy it, nor outlive the tab.
 */

const NAME = "token";
const USER = "user";

/** Moves the token from the address into the tab's storage; returns what is stored, "" without one. */
export function takeToken(
  address: Pick<Location, "hash">,
  history: Pick<History, "replaceState">,
  storage: Pick<Storage, "getItem" | "setItem">,
): string {
  const prefix = `#${NAME}=`;
  if (address.hash.startsWith(prefix)) {
    storeLogin(storage, { user: "", token: decodeURIComponent(address.hash.slice(prefix.length)) });
    history.replaceState(null, "", "#");
  }
  return storage.getItem(NAME) ?? "";
}

/** The user whose token is stored; "" for the token of `synod console`, and without one. */
export function storedUser(storage: Pick<Storage, "getItem">): string {
  return storage.getItem(USER) ?? "";
}

/** Keeps a login for the tab's next load. Two empty texts forget it. */
export function storeLogin(storage: Pick<Storage, "setItem">, { user, token }: { readonly user: string; readonly token: string }): void {
  storage.setItem(NAME, token);
  storage.setItem(USER, user);
}
