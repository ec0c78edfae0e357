// Only in a full run.
/** The frame of the console and its Cluster view, in a real browser against five real servers, of which some are killed. */
import { equal } from "node:assert/strict";
import { test } from "node:test";
import type { Page } from "playwright-core";
import { present } from "../../../src/base/assert.ts";
import { WATCHED_MICROS } from "../../../src/core/server/recording/recorder.ts";
import { PATIENCE_MS, pause, until } from "../../support/wait.ts";
import { checkLooks, LACKS_BROWSER, withConsole } from "./browser.ts";

const SIZE = 5;
/** All but Break it. */
const VIEWS = 5;
/** No poll that has begun takes longer; and each begins within this time. */
const UNDER_WAY_MS = 2500;
/** Longer than two rounds of statuses. */
const SLOW_MS = 2500;

/** Waits for the sentence that the page begins with. */
function begins(page: Page, sentence: RegExp): Promise<void> {
  return page.getByRole("heading", { level: 1, name: sentence }).waitFor({ timeout: PATIENCE_MS });
}

test("the console", { skip: LACKS_BROWSER }, async (t) => {
  await withConsole({ size: SIZE }, async ({ cluster, open }) => {
    await t.test("the first view of an idle cluster draws its last election", async () => {
      await pause((1.5 * WATCHED_MICROS) / 1000); // servers record writes after an election, and a question would prolong that
      const page = await open();
      await page.getByText("This is the last election.").waitFor({ timeout: PATIENCE_MS });
      await page.context().close();
    });

    await t.test("every view fits a wide screen and a phone, and shuts nobody out, light or dark", async () => {
      for (const look of [{ scheme: "light" }, { scheme: "dark", width: 390 }] as const) {
        const page = await open(look);
        equal(await page.locator("nav a").count(), VIEWS);
        for (const view of await page.locator("nav a").all()) {
          await view.click();
          await checkLooks(page);
        }
        await page.context().close();
      }
    });

    await t.test("all of the frame works by keyboard", async () => {
      const page = await open({ view: "keys" });
      await page.keyboard.press("1");
      await begins(page, /\./);
      await page.keyboard.press("5");
      await page.locator("nav a[aria-current]", { hasText: "Members" }).waitFor();
      await page.keyboard.press("?");
      const help = page.getByRole("dialog", { name: "Keyboard" });
      await help.waitFor();
      await checkLooks(page);
      await page.keyboard.press("3"); // it is for the list now
      await page.getByLabel("Single keys act").press("Space");
      await page.keyboard.press("Escape");
      await help.waitFor({ state: "hidden" });
      await page.keyboard.press("1");
      equal(new URL(page.url()).hash, "#members");
      await page.context().close();
    });

    await t.test("a tab that nobody sees asks for nothing, and goes on when it is seen", async () => {
      const page = await open();
      const show = (isHidden: boolean) =>
        page.evaluate(`Object.defineProperty(document, "hidden", { configurable: true, value: ${isHidden} });
          document.dispatchEvent(new Event("visibilitychange"));`);
      const asked: string[] = [];
      page.on("request", (request) => asked.push(request.url()));
      await show(true);
      await pause(UNDER_WAY_MS);
      asked.length = 0;
      await pause(UNDER_WAY_MS);
      equal(asked.length, 0);
      await show(false);
      await page.waitForRequest(/Admin\/Status/);
      await page.context().close();
    });

    await t.test("when the coordinator is killed, the page names it and shows how long no write was answered", async () => {
      const page = await open();
      const load = cluster.load({ writers: 2, name: "gap", paceMs: 20 });
      await load.awaitAcknowledged(10);
      const index = await cluster.awaitCoordinator();
      const { replicaId } = await cluster.statusOf(index);
      await cluster.server(index).kill();
      await begins(page, new RegExp(`^Servers? .*${replicaId}.* do(es)? not answer\\. Clients notice nothing\\.$`));
      await page.locator(".gap text", { hasText: /no write seen for at least [\d.]+ m?s/ }).waitFor({ timeout: PATIENCE_MS });
      cluster.start(index);
      await begins(page, /^All is well\.$/);
      await page.context().close();
    });

    await t.test("slow answers raise no alarm, and servers keep their names when none answers", async () => {
      const page = await open({ width: 390 });
      await begins(page, /^All is well\.$/);
      await page.route(/Admin\/Status/, (route) => pause(SLOW_MS).then(() => route.continue().catch(() => undefined)));
      await begins(page, /^Answers are slow\.$/);
      await page.waitForResponse(/Admin\/Status/);
      equal(await page.title(), "Synod");
      await page.unrouteAll({ behavior: "ignoreErrors" });
      await page.context().setOffline(true);
      await begins(page, /^No server answers\.$/);
      equal(
        await page
          .locator(".servers")
          .getByText(/^Server \d$/)
          .count(),
        SIZE,
      );
      await page.context().close();
    });

    await t.test("when the server behind the page is killed, the page goes on through another one", async () => {
      const page = await open({ server: 1 });
      const via = page.locator("header .via");
      equal(await via.textContent(), `via ${cluster.server(1).clientAddress}`);
      await cluster.server(1).kill();
      await page.locator("header .via", { hasNotText: cluster.server(1).clientAddress }).waitFor({ timeout: PATIENCE_MS });
      await begins(page, /not answer/);
      await page.context().close();
      cluster.start(1);
    });

    await t.test("without a quorum the page says who is missing, and with whom to begin", async () => {
      const page = await open();
      await begins(page, /^All is well\.$/);
      const killed = [2, 3, 4];
      const ids = await Promise.all(killed.map(async (index) => (await cluster.statusOf(index)).replicaId));
      await Promise.all(killed.map((index) => cluster.server(index).kill()));
      await begins(page, /^Writes and reads wait\. 2 of 5 voters answer, 3 are needed\.$/);
      // One of them may have answered in the same round of statuses, just before its end.
      await until("the remedy to name all three", async () => {
        const remedy = present(await page.locator(".trouble dd").last().textContent(), "it is there");
        equal(ids.every((id) => remedy.includes(`server ${id} (`)) && remedy.includes("the one that stopped last"), true, remedy);
      });
      await page.context().close();
      cluster.start(...killed);
    });
  });
});
