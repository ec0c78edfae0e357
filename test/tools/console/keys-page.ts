/** The Keys view as the tests of it see it: its parts, and a page that may write beside a second client of the same store. */
import { deepEqual } from "node:assert/strict";
import type { TestContext } from "node:test";
import { isDeepStrictEqual } from "node:util";
import type { Locator, Page } from "playwright-core";
import { CHEAP_LOGINS, type Servers, withServers } from "../../support/stores.ts";
import { eachOf, until } from "../../support/wait.ts";
import { type Look, tokenOf, withBrowser } from "./browser.ts";

/** The page polls every second. The rest is for a busy machine. */
const FOLLOWS_MS = 20_000;
/** As many as a transaction may have. */
const OPERATIONS = 128;

export const button = (page: Page, name: string | RegExp): Locator => page.getByRole("button", { name, exact: true });
export const valueBox = (page: Page): Locator => page.getByRole("textbox", { name: "Value" });
export const rowOf = (page: Page, name: string): Locator => page.locator(".rows tbody tr", { has: page.getByText(name, { exact: true }) });
export const labelsOf = (page: Page): Promise<string[]> => page.locator(".rows .name > span:nth-child(2)").allTextContents();
export const focusOf = (page: Page): Promise<string> =>
  page.evaluate("document.activeElement === document.body ? 'BODY' : document.activeElement.textContent");

/** Waits until `read` gives `wanted`, and else shows what it gave last. */
export async function becomes<T>(read: () => Promise<T>, wanted: T): Promise<void> {
  await until("the page", async () => isDeepStrictEqual(await read(), wanted) || null, FOLLOWS_MS).catch(async () =>
    deepEqual(await read(), wanted),
  );
}

const base64 = (text: string): string => Buffer.from(text).toString("base64");
const pastOf = (prefix: string): string =>
  prefix === "" ? "\0" : prefix.replace(/.$/, (last) => String.fromCharCode(last.charCodeAt(0) + 1));

/** Another client of the store. */
export function clientOf(servers: Servers) {
  const ask = <Answer>(path: string, request: object) => servers.ask<Answer>(0, path, request);
  return {
    ask,
    put: async (key: string, value = "v", lease = 0) =>
      Number((await ask<{ header: { revision: string } }>("kv/put", { key: base64(key), value: base64(value), lease })).header.revision),
    putAll: (keys: readonly string[]) => {
      const puts = keys.map((key) => ({ request_put: { key: base64(key), value: base64("v") } }));
      const batches = Array.from({ length: Math.ceil(puts.length / OPERATIONS) }, (_, at) =>
        puts.slice(at * OPERATIONS, (at + 1) * OPERATIONS),
      );
      return eachOf(batches, 4, (success) => ask("kv/txn", { success }));
    },
    delete: (key: string) => ask("kv/deleterange", { key: base64(key) }),
    deletePrefix: (prefix: string) => ask("kv/deleterange", { key: base64(prefix || "\0"), range_end: base64(pastOf(prefix)) }),
    get: async (key: string) => {
      const { kvs } = await ask<{ kvs?: { value?: string }[] }>("kv/range", { key: base64(key) });
      return kvs && Buffer.from(kvs[0]?.value ?? "", "base64").toString();
    },
  };
}

export type Other = ReturnType<typeof clientOf>;
export type Scene = { readonly page: Page; readonly other: Other; readonly servers: Servers };
type Setting = Look & {
  /** Fills the store before the page is opened. */
  readonly before?: (other: Other, servers: Servers) => Promise<unknown>;
  /** Logs in with this name as the password, in place of the token of `synod console`. */
  readonly user?: string;
};
/** Runs a subtest that begins with an empty store. */
export type Scenes = (title: string, setting: Setting, act: (scene: Scene) => Promise<void>) => Promise<void>;

export async function logIn(page: Page, user: string): Promise<void> {
  await page.getByLabel("User", { exact: true }).fill(user);
  await page.getByLabel("Password").fill(user);
  await page.keyboard.press("Enter");
}

export function withScenes(t: TestContext, size: number, body: (scene: Scenes) => Promise<void>): Promise<void> {
  return withServers("Synod", { ...CHEAP_LOGINS, size }, (servers) =>
    withBrowser(
      (server) => servers.endpoint(server),
      async (open) => {
        const [other, token] = [clientOf(servers), await tokenOf(servers.cluster)];
        await body((title, { before, user, view = "keys", ...look }, act) =>
          t.test(title, async () => {
            await other.deletePrefix("");
            await before?.(other, servers);
            const page = await open({ ...look, view: user === undefined ? `token=${token}` : view });
            page.setDefaultTimeout(FOLLOWS_MS);
            try {
              await (user === undefined ? page.evaluate(`location.hash = "#${view}"`) : logIn(page, user));
              await page.locator(".keys").waitFor();
              await act({ page, other, servers });
            } finally {
              await page.context().close();
            }
          }),
        );
      },
    ),
  );
}
