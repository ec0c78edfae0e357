// Only in a full run.
/**
 * The Keys view in a browser: what people do with keys, two at a time, with many keys, with bytes that are not text, and with the keyboard
 * alone.
 */
import { deepEqual, equal, match, ok } from "node:assert/strict";
import { test } from "node:test";
import type { Locator, Page } from "playwright-core";
import type { Cluster } from "../../support/cluster.ts";
import { askHttp } from "../../support/http-ask.ts";
import { until } from "../../support/wait.ts";
import { checkLooks, LACKS_BROWSER, type Look, tokenOf, withConsole } from "./browser.ts";

const MANY = 100_000;
/** As many as etcd's transactions may have. */
const OPERATIONS = 128;

const base64 = (data: string | Uint8Array): string => Buffer.from(data).toString("base64");

/** Writes through the JSON gateway, all pairs in few requests. */
async function put(
  cluster: Cluster,
  ...pairs: ReadonlyArray<readonly [key: string | Uint8Array, value: string | Uint8Array]>
): Promise<void> {
  const operations = pairs.map(([key, value]) => ({ request_put: { key: base64(key), value: base64(value) } }));
  for (let from = 0; from < operations.length; from += OPERATIONS) {
    const success = operations.slice(from, from + OPERATIONS);
    const { status, text } = await askHttp(cluster.server(0).clientAddress, "/v3/kv/txn", JSON.stringify({ success }));
    equal(status, 200, text);
  }
}

async function get(cluster: Cluster, key: string | Uint8Array): Promise<{ readonly value?: string; readonly lease?: string } | undefined> {
  const { text } = await askHttp(cluster.server(0).clientAddress, "/v3/kv/range", JSON.stringify({ key: base64(key) }));
  const { kvs = [] } = JSON.parse(text) as { readonly kvs?: ReadonlyArray<{ readonly value?: string; readonly lease?: string }> };
  return kvs[0];
}

const button = (page: Page, name: string | RegExp): Locator => page.getByRole("button", { name });
const shownValue = (page: Page): Locator => page.locator("pre.value");
const boxOf = (page: Page): Locator => page.getByRole("textbox", { name: "Value" });
const rowOf = (page: Page, name: string): Locator => page.locator(".rows tbody tr", { has: page.getByText(name, { exact: true }) });
/** Revisions in the history of the key on the page. */
const versionsOf = (page: Page): Promise<string[]> => page.locator(".version .what").allTextContents();

test("the keys of a store", { skip: LACKS_BROWSER }, async (t) => {
  await withConsole({ size: 1 }, async ({ cluster, open }) => {
    // An open page searches the store every second. A dozen of them would take the machine from the one under test.
    const pages: Page[] = [];
    const closePages = () => Promise.all(pages.splice(0).map((page) => page.context().close()));
    t.afterEach(closePages);

    /** Opens a view with the right to change things. */
    const look = async (view: string, how: Omit<Look, "view"> = {}): Promise<Page> => {
      const page = await open({ ...how, view });
      pages.push(page);
      await page.evaluate(`sessionStorage.setItem("token", "${await tokenOf(cluster)}")`);
      await page.reload();
      await page.locator("header .state").waitFor(); // before that, no key is heard
      return page;
    };

    await t.test("a value in its forms, every version with its difference, and the way back to one", async () => {
      await put(cluster, ["app/limits", '{"max":50,"gift":false}']);
      await put(cluster, ["app/limits", '{"max":80,"gift":true}']);
      const page = await look("keys=app%2Flimits");
      await shownValue(page).getByText('"max": 80').waitFor();
      await button(page, "Hex").click();
      match((await shownValue(page).textContent()) ?? "", /^00000000 {2}7b 22 6d 61 78/);
      deepEqual(await versionsOf(page), ['−"max": 50,−"gift": false+"max": 80,+"gift": true', "created"]);
      await page.locator(".version").nth(1).click();
      await button(page, /^Restore revision/).click();
      await page.getByText("Saves only if the key is still at revision").waitFor();
      await button(page, "Save").click();
      await page.getByText(/^Saved at revision/).waitFor();
      equal((await get(cluster, "app/limits"))?.value, base64('{"max":50,"gift":false}'));
      await page.getByText('−"max": 80,−"gift": true+"max": 50,+"gift": false').waitFor();
    });

    await t.test("the key of a released lock cannot be restored", async () => {
      const ask = (path: string, body: object) => askHttp(cluster.server(0).clientAddress, `/v3/${path}`, JSON.stringify(body));
      await ask("lease/grant", { ID: 99, TTL: 600 });
      await ask("kv/put", { key: base64("app/lock"), lease: 99 });
      await ask("lease/revoke", { ID: 99 });
      const page = await look("keys=app%2Flock");
      await page.locator(".version").nth(1).click();
      await page.locator(".opened").getByText("so it cannot be restored").waitFor();
      equal(await page.getByRole("button", { name: /^Restore/, disabled: false }).count(), 0);
    });

    await t.test("an edit keeps CRLF", async () => {
      await put(cluster, ["app/limits", "a\r\nb\r\n"]);
      const page = await look("keys=app%2Flimits");
      await button(page, "Edit").click();
      await boxOf(page).fill("a\nc\n");
      await button(page, "Review change").click();
      await button(page, "Save").click();
      await page.getByText(/^Saved at revision/).waitFor();
      equal((await get(cluster, "app/limits"))?.value, base64("a\r\nc\r\n"));
    });

    await t.test("two people edit one key: the second save is refused, both values are shown, and the text is kept", async () => {
      await put(cluster, ["app/replicas", "14"]);
      const [one, two] = [await look("keys=app%2Freplicas"), await look("keys=app%2Freplicas")];
      for (const [page, text] of [
        [one, "16"],
        [two, "18"],
      ] as const) {
        await button(page, "Edit").click();
        await boxOf(page).fill(text);
        await button(page, "Review change").click();
      }
      await button(one, "Save").click();
      await one.getByText(/^Saved at revision/).waitFor();
      await two.getByText(/^Somebody changed this key meanwhile/).waitFor();
      await button(two, "Compare with theirs").click();
      await two.getByText(/^Not saved. The key has another value/).waitFor();
      deepEqual(await two.locator(".difference .removed span, .difference .added span").allTextContents(), ["16", "18"]);
      equal((await get(cluster, "app/replicas"))?.value, base64("16"));
      await button(two, "Edit mine").click();
      equal(await boxOf(two).inputValue(), "18");
      await button(two, "Review change").click();
      await button(two, "Save").click();
      await two.getByText(/^Saved at revision/).waitFor();
      await one.getByText("−16+18").waitFor();
    });

    await t.test("a draft stays with its key, and the key keeps its lease", async () => {
      const { text } = await askHttp(cluster.server(0).clientAddress, "/v3/lease/grant", JSON.stringify({ TTL: 600 }));
      const { ID: lease } = JSON.parse(text) as { readonly ID: string };
      const pair = { key: base64("app/leased"), value: base64("a"), lease };
      await askHttp(cluster.server(0).clientAddress, "/v3/kv/put", JSON.stringify(pair));
      const page = await look("keys=app%2Fleased");
      await page.getByText(/^\d+ s of 600 s$/).waitFor();
      await button(page, "Edit").click();
      await boxOf(page).fill("b");
      await rowOf(page, "replicas").click();
      await page.getByRole("heading", { name: "app/replicas" }).waitFor();
      await page.locator(".unsaved").getByText("app/leased").waitFor();
      await rowOf(page, "leased").click();
      equal(await boxOf(page).inputValue(), "b");
      await boxOf(page).press("Control+Enter");
      await button(page, "Save").click();
      await page.getByText(/^Saved at revision/).waitFor();
      deepEqual(await get(cluster, "app/leased").then((now) => [now?.value, now?.lease]), [base64("b"), lease]);
    });

    await t.test("bytes that are not text stay what they are, deleted and restored", async () => {
      const [key, value] = [Uint8Array.of(0x62, 0xff, 0x00, 0x2f, 0x78), Uint8Array.of(0xfe, 0x00, 0x0a)];
      await put(cluster, [key, value]);
      const page = await look("keys");
      await rowOf(page, "b\\xff\\x00/").click();
      await rowOf(page, "x").click();
      await page.getByText("00000000  fe 00 0a").waitFor();
      ok(await button(page, "Edit").isDisabled());
      await button(page, "Delete …").click();
      await button(page, "Delete").click();
      await page.getByText(/^Deleted at revision/).waitFor();
      equal(await get(cluster, key), undefined);
      await page.reload();
      await button(page, /^Restore revision/).click();
      await button(page, "Save").click();
      await page.getByText(/^Saved at revision/).waitFor();
      equal((await get(cluster, key))?.value, base64(value));
    });

    await t.test("with the keyboard alone: find a key, change it, make a new one", async () => {
      await put(cluster, ["deep/down/target", "old"]);
      const page = await look("cluster");
      const press = async (...keys: readonly string[]): Promise<void> => {
        for (const key of keys) {
          await page.keyboard.press(key);
        }
      };
      await press("3");
      await page.getByRole("searchbox").waitFor();
      await press("/");
      await page.keyboard.type("DOWN/t");
      await page.getByText("1 key found.").waitFor();
      await press("Tab", "Tab", "Enter");
      await button(page, "Edit").focus();
      await press("Enter");
      await page.locator("textarea:focus").waitFor();
      await page.keyboard.type("new ");
      await press("Control+Enter");
      await page.getByText("Save this change?").waitFor();
      await press("Enter");
      await page.getByText(/^Saved at revision/).waitFor();
      equal((await get(cluster, "deep/down/target"))?.value, base64("new old"));
      await button(page, "New key").focus();
      await press("Enter");
      await page.getByLabel("Name").focus();
      await page.keyboard.type("deep/other");
      await press("Tab");
      await page.keyboard.type("value");
      await press("Control+Enter");
      await page.getByText("Create this key?").waitFor();
      await press("Enter");
      await page.getByText(/^Saved at revision/).waitFor();
      equal((await get(cluster, "deep/other"))?.value, base64("value"));
    });

    await t.test("a value of a megabyte is shown in part", async () => {
      await put(cluster, ["big", "x".repeat(1_000_000)]);
      const page = await look("keys=big");
      await page.getByText("This is the beginning of 977 KiB.").waitFor();
      ok(((await shownValue(page).textContent()) ?? "").length < 100_000);
      ok(await button(page, "Edit").isDisabled(), "a browser would stand still");
      await button(page, "Delete …").click();
      ok(((await page.locator(".difference").textContent()) ?? "").length < 2000);
    });

    await t.test(`${MANY} keys below one prefix: few rows are drawn, the others come as one goes on`, async () => {
      await put(cluster, ...Array.from({ length: MANY }, (_, index) => [`many/${String(index).padStart(6, "0")}`, "v"] as const));
      const page = await look("keys");
      await rowOf(page, "many/").getByText("100,000").waitFor();
      await rowOf(page, "many/").click();
      await rowOf(page, "000000").waitFor();
      for (const rows of [500, 900]) {
        await page.getByRole("treegrid").press("End");
        await until(
          `more than ${rows} keys`,
          async () => Number(await page.getByRole("treegrid").getAttribute("aria-rowcount")) > rows + 3 || null,
        );
      }
      ok((await page.locator(".rows tr").count()) < 100);
      await page.getByRole("searchbox").fill("99999");
      await rowOf(page, "many/099999").waitFor();
    });

    await t.test("everybody can use it: on wide and narrow screens, light and dark", async () => {
      for (const width of [1280, 390]) {
        for (const scheme of ["light", "dark"] as const) {
          const page = await look("keys", { width, scheme });
          await rowOf(page, "app/").waitFor();
          await checkLooks(page);
          await rowOf(page, "app/").click();
          await rowOf(page, "limits").click();
          await page.locator(".version").first().click();
          await checkLooks(page);
          await button(page, "Delete …").click();
          await checkLooks(page);
          await closePages();
        }
      }
    });
  });
});
