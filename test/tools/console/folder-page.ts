/** A folder's pane as its tests see it. Interruptions are placed by holding a transaction. */
import type { Page, Route } from "playwright-core";
import { until } from "../../support/wait.ts";
import { becomes, button, type Other } from "./keys-page.ts";

export const TXN = "**/v3/kv/txn";
/** The page has this many transactions of 128 keys under way. */
export const LANES = 3;

export const numbered = (prefix: string, count: number): readonly string[] =>
  Array.from({ length: count }, (_, at) => prefix + String(at).padStart(4, "0"));
export const says = (page: Page, text: string | RegExp): Promise<void> => page.locator(".folder").getByText(text).waitFor();
export const shows = (page: Page, count: string): Promise<void> => becomes(() => page.locator(".folder .facts b").textContent(), count);

/** A folder of `count` keys, which the second client has deleted if asked. */
export function folder(name: string, count: number, state: "full" | "deleted") {
  const before = async (other: Other): Promise<void> => {
    await other.putAll(numbered(`${name}/`, count));
    await (state === "deleted" && other.deletePrefix(`${name}/`));
  };
  return { view: `keys=${encodeURIComponent(`${name}/`)}`, before };
}

/** Lets `passed` transactions of the page through, and holds the next `count` before they reach a server. */
export async function hold(page: Page, passed: number, count = LANES): Promise<() => Promise<readonly Route[]>> {
  let seen = 0;
  const held: Route[] = [];
  await page.route(TXN, (route) => {
    const isHeld = route.request().method() === "POST" && ++seen > passed && held.length < count;
    return isHeld ? held.push(route) : route.continue();
  });
  return () => until("held transactions", () => (held.length === count ? held : null));
}

export const release = (routes: readonly Route[]): Promise<unknown> => Promise.all(routes.map((route) => route.continue()));

export async function agree(page: Page, opener: string, answer: string): Promise<void> {
  await button(page, opener).click();
  await button(page, answer).click();
}
