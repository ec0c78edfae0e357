// Only in a full run.
/** The Members view in a real browser: people hand the coordination over, and remove a server, having read what that means. */
import { equal, match } from "node:assert/strict";
import { test } from "node:test";
import type { Page } from "playwright-core";
import { PATIENCE_MS } from "../../support/wait.ts";
import { checkLooks, LACKS_BROWSER, tokenOf, withConsole } from "./browser.ts";
import { handOverTo } from "./member-rows.ts";

const rowOf = (page: Page, text: string) => page.getByRole("row").filter({ hasText: text });

test("the members of a cluster", { skip: LACKS_BROWSER }, async (t) => {
  await withConsole({ size: 3 }, async ({ cluster, open }) => {
    const before = await cluster.awaitCoordinator();
    const page = await open({ view: `token=${await tokenOf(cluster)}` });
    page.setDefaultTimeout(PATIENCE_MS);
    await page.getByRole("link", { name: "Members" }).click();

    await t.test("the coordinator hands over to each server that is chosen, and the focus is on the outcome", async () => {
      for (const successor of [...cluster.others(before).toReversed(), cluster.server(before)]) {
        await handOverTo(page, successor);
        equal(await cluster.awaitCoordinator(), successor.index);
        match(await page.locator(":focus").innerText(), /^Server \d took over at /);
      }
    });

    const leaver = cluster.server(2);
    const name = `server ${(await cluster.statusOf(2)).replicaId}`;
    const ask = page.getByRole("button", { name: `Remove… ${name}` });
    const confirm = page.getByRole("button", { name: `Remove ${name}`, exact: true });

    await t.test("a removal is explained first, and can be cancelled", async () => {
      await ask.click();
      await page.getByText("Now 3 servers vote, and 1 may fail. Afterwards 2 servers vote, and none may fail.").waitFor();
      await page.keyboard.press("Enter"); // on "Keep it"
      await confirm.waitFor({ state: "detached" });
      await page.keyboard.press("Enter"); // on the button that asked
      await confirm.waitFor();
      await page.keyboard.press("Escape");
      await confirm.waitFor({ state: "detached" });
      await ask.and(page.locator(":focus")).waitFor();
      equal((await cluster.statusOf(0)).voters.length, 3);
    });

    await t.test("the second click of a double click answers no question that has opened under it", async () => {
      await ask.click();
      await confirm.hover();
      await page.mouse.down({ clickCount: 2 });
      await page.mouse.up({ clickCount: 2 });
      equal(await confirm.isVisible(), true);
      await page.keyboard.press("Escape");
    });

    for (const [width, scheme] of [
      [1280, "light"],
      [320, "dark"],
    ] as const) {
      await t.test(`it fits ${width} px, ${scheme}, and shuts nobody out`, async () => {
        await page.setViewportSize({ width, height: 900 });
        await page.emulateMedia({ colorScheme: scheme });
        await checkLooks(page);
        await ask.click();
        await checkLooks(page);
        await page.getByRole("button", { name: "Keep it" }).click();
      });
    }

    await t.test("a server is removed", async () => {
      await ask.click();
      await confirm.click();
      await rowOf(page, leaver.clientAddress).waitFor({ state: "detached" });
      await page.locator(":focus", { hasText: /^Server \d was removed at / }).waitFor();
      await leaver.ended();
      await cluster.awaitVoters([0, 1]);
    });

    await t.test("without a token the page says what is needed", async () => {
      const reader = await open({ view: "members" });
      await reader.getByText("Open the address that synod console prints.").waitFor();
      await reader.getByRole("table").waitFor();
      equal(await reader.getByRole("button", { name: /Hand over|Remove|Promote/ }).count(), 0);
    });
  });
});

test("Promote is offered for a member without a vote only while it answers", { skip: LACKS_BROWSER }, async () => {
  await withConsole({ size: 3, founders: 2, settings: { remove_after_ms: 0 } }, async ({ cluster, open }) => {
    cluster.start(2);
    const { clientAddress, paxosAddress } = cluster.server(2);
    await cluster.awaitStatus(0, "the new member", ({ members }) => members.some((one) => one.clientAddress === clientAddress));
    const page = await open({ view: `token=${await tokenOf(cluster)}` });
    page.setDefaultTimeout(PATIENCE_MS);
    await page.getByRole("link", { name: "Members" }).click();
    const row = rowOf(page, paxosAddress);
    const promote = row.getByRole("button", { name: "Promote" });
    await promote.waitFor();
    await cluster.server(2).kill();
    await promote.waitFor({ state: "detached" });
    await row.getByText("no answer").waitFor();
  });
});
