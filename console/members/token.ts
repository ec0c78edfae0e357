/**
 * The proof that the page may change things: a token made from the cluster's secret, passed in the fragment of the page's address, which
 * browsers send to nobody. It must never stay in the address bar, where people copy it, nor outlive the tab.
 */

const NAME = "token";

/** Moves the token from the address into the tab's storage; returns what is stored, "" without one. */
export function takeToken(
  address: Pick<Location, "hash">,
  history: Pick<History, "replaceState">,
  storage: Pick<Storage, "getItem" | "setItem">,
): string {
  const prefix = `#${NAME}=`;
  if (address.hash.startsWith(prefix)) {
    storage.setItem(NAME, decodeURIComponent(address.hash.slice(prefix.length)));
    history.replaceState(null, "", "#");
  }
  return storage.getItem(NAME) ?? "";
}
