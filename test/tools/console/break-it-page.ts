/** What the tests of Break it read and click on the page. */
import { equal } from "node:assert/strict";
import type { Locator, Page } from "playwright-core";
import { synod } from "../../support/processes.ts";
import { Up } from "../../support/up.ts";
import { PATIENCE_MS } from "../../support/wait.ts";
import { withPages } from "./browser.ts";

type Visit = Parameters<Parameters<typeof withPages>[0]>[0];

export const servers = (page: Page): Locator => page.getByRole("region", { name: "Servers" });
export const rowOf = (page: Page, id: number): Locator =>
  servers(page)
    .getByRole("listitem")
    .filter({ hasText: `Server ${id} ` });
export const costs = (page: Page): Locator => page.getByRole("region", { name: "What it cost" }).getByRole("listitem");
export const click = (page: Page, name: string): Promise<void> => page.getByRole("button", { name }).click();
export const says = (page: Page, text: string | RegExp): Promise<void> => page.getByText(text).first().waitFor();

export async function openAt(visit: Visit, up: Up, endpoint: string | undefined): Promise<Page> {
  const page = await visit(`http://${endpoint}/#token=${up.token}`);
  page.setDefaultTimeout(PATIENCE_MS);
  await page.getByRole("link", { name: "Break it" }).click();
  return page;
}

export async function withUp(count: number, body: (up: Up, visit: Visit) => Promise<void>): Promise<void> {
  const up = await Up.start(count);
  try {
    await withPages((visit) => body(up, visit));
  } finally {
    await up.stop();
  }
}

export async function command(up: Up, ...args: readonly string[]): Promise<void> {
  const { status, stderr } = await synod([...args, "--endpoints", up.endpoints.join()]);
  equal(status, 0, stderr);
}
