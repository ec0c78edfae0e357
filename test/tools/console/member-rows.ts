/** What the tests of joins, removals and advice read on the page. */
import type { Locator, Page } from "playwright-core";
import type { ServerProcess } from "../../support/server-process.ts";

/** The row of `server`, in Members or in Cluster. */
export function rowOf(page: Page, { clientAddress }: Pick<ServerProcess, "clientAddress">): Locator {
  return page.getByRole("row").filter({ hasText: clientAddress });
}

export function goTo(page: Page, view: string): Promise<void> {
  return page.getByRole("navigation").getByRole("link", { name: view }).click();
}

/** Waits for the first sentence of Cluster, and returns the whole verdict. */
export async function verdictAfter(page: Page, headline: RegExp): Promise<string> {
  const heading = page.getByRole("heading", { level: 1, name: headline });
  return await page.locator(".verdict").filter({ has: heading }).innerText();
}

/** Hands over in Members, and waits until the table shows it. */
export async function handOverTo(page: Page, server: ServerProcess): Promise<void> {
  await page.getByRole("button", { name: "Hand over…" }).click();
  await page.getByRole("dialog").getByRole("button", { name: server.clientAddress }).click();
  await page.getByText(/^Server \d took over at /).waitFor();
  await rowOf(page, server).getByText("coordinates").waitFor();
}
