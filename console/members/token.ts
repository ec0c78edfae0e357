/**
 * The page's token: that of a login, or one made from the cluster's secret and passed in the fragment of the page's address, which
 * browsers send to nobody. It must never stay in the address bar, where people copy it, nor outlive the tab.
 */

/** `user` is "" with the token of `synod console`. */
export type Login = { readonly user: string; readonly token: string };

export const VISITOR: Login = { user: "", token: "" };

const NAME = "token";
const USER = "user";
const LOGGED_OUT = "logged-out";
/** Some programs escape the equals sign of a link. A view may follow the token. */
const LINK = /^#token(?:=|%3D)([^#]*)(.*)$/i;
const CONSOLE_TOKEN = /^\d+\.[\w-]{43}$/;
/** The last characters of a token tell it from others, and are too few to be of use to anybody. */
const MARK_LENGTH = 16;
/** Far more than one person's logouts within the life of a token. */
const MARKS_MAX = 100;

/** Puts `fragment` in place of a link's token, and returns that, however damaged. Undefined if the address has none. */
export function takeToken(fragment: string): string | undefined {
  const [, token, view] = LINK.exec(location.hash) ?? [];
  if (token !== undefined) {
    history.replaceState(null, "", view || fragment || "#");
  }
  return token;
}

export function isConsoleToken(text: string): boolean {
  return CONSOLE_TOKEN.test(text);
}

/** The tab's login. If another tab has logged it out, only the user is left of it. */
export function storedLogin(): Login {
  const token = sessionStorage.getItem(NAME) ?? "";
  return { user: sessionStorage.getItem(USER) ?? "", token: isLoggedOut(token) ? "" : token };
}

/** Keeps a login for the tab's next load. */
export function storeLogin({ user, token }: Login): void {
  sessionStorage.setItem(NAME, token);
  sessionStorage.setItem(USER, user);
}

/** Tells all tabs, also later ones, not to use `token`. Servers may miss a logout or forget it, and the browser keeps visited links. */
export function markLoggedOut(token: string): void {
  localStorage.setItem(LOGGED_OUT, [...marks(), token.slice(-MARK_LENGTH)].slice(-MARKS_MAX).join(" "));
}

export function isLoggedOut(token: string): boolean {
  return marks().includes(token.slice(-MARK_LENGTH));
}

function marks(): readonly string[] {
  return localStorage.getItem(LOGGED_OUT)?.split(" ") ?? [];
}
