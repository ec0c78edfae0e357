// Only in a full run.
/** The Break it view in a real browser, against a cluster of `synod up`: people kill its coordinator, see what it cost, and undo it. */
import { equal, match } from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { Up } from "../../support/up.ts";
import { until } from "../../support/wait.ts";
import { checkLooks, LACKS_BROWSER, withBrowser, withConsole } from "./browser.ts";

test("people try to make the cluster lose a write", { skip: LACKS_BROWSER }, async (t) => {
  const up = await Up.start(5);
  try {
    await withBrowser(
      (server) => up.endpoints[server] ?? "",
      async (open) => {
        const page = await open({ view: `token=${up.token}` });
        await page.getByRole("link", { name: "Break it" }).click();
        const servers = page.getByRole("region", { name: "Servers" });
        const costs = page.getByRole("region", { name: "What it cost" });
        const coordinator = servers.getByRole("listitem").filter({ hasText: "coordinates" });

        await t.test("the coordinator is killed: the sentence, the gap, the server's row", async () => {
          await page.getByText("Every write that was read back is linearizable.").waitFor();
          const name = /Server \d/.exec((await coordinator.textContent()) ?? "")?.[0] ?? "";
          await page.getByRole("button", { name: "Kill the coordinator" }).click();
          const told = costs.getByRole("listitem").filter({ hasText: `Killed ${name.toLowerCase()}, the coordinator` });
          await told.filter({ hasText: /Server \d took over\. No write for [\d.]+ m?s\./ }).waitFor();
          // On a busy machine a longer while may follow, and both tell of that one.
          await until("the same length in the strip", async () => {
            const gap = /No write for ([\d.]+ m?s)/.exec((await told.textContent()) ?? "")?.[1] ?? "";
            return (await page.locator(".gap text").filter({ hasText: gap }).count()) > 0 ? true : null;
          });
          await servers
            .getByRole("listitem")
            .filter({ hasText: `${name} ended` })
            .getByRole("button", { name: "Start" })
            .waitFor();
          await servers.getByText(/4 of [45] voters can talk to each other, 3 are needed\./).waitFor();
        });

        await t.test("three are killed: writes wait; undo everything brings all back, and nothing is lost", async () => {
          await page.getByRole("button", { name: "Kill three" }).click();
          await servers.getByText("Writes wait until enough voters are back.").waitFor();
          await page.getByRole("button", { name: "Undo everything" }).click();
          await servers.getByText("It goes on.").waitFor();
          await coordinator.waitFor();
          equal(await servers.getByRole("button", { name: "Start" }).count(), 0);
          match((await page.locator(".proof").textContent()) ?? "", /Nothing lost/);
        });

        await t.test("the history is saved, and shows the writes", async () => {
          const [download] = await Promise.all([page.waitForEvent("download"), page.getByRole("button", { name: "Save history" }).click()]);
          match(readFileSync(await download.path(), "utf8"), /^\{"client":0,.*"op":"put"/);
        });

        for (const [width, scheme] of [
          [1280, "light"],
          [390, "dark"],
        ] as const) {
          await t.test(`it fits ${width} px, ${scheme}, and shuts nobody out`, async () => {
            await page.setViewportSize({ width, height: 900 });
            await page.emulateMedia({ colorScheme: scheme });
            await checkLooks(page);
          });
        }
      },
    );
  } catch (error) {
    console.error(up.output);
    throw error;
  } finally {
    await up.stop();
  }
});

test("a page without the proof may only look", { skip: LACKS_BROWSER }, async () => {
  const up = await Up.start(1);
  try {
    await withBrowser(
      () => up.endpoints[0] ?? "",
      async (open) => {
        const page = await open({ view: "break-it" });
        await page.getByText("This page may only look.").waitFor();
        equal(await page.getByRole("button", { name: "Undo everything" }).count(), 0);
      },
    );
  } finally {
    await up.stop();
  }
});

test("a cluster that synod up did not start has no such view", { skip: LACKS_BROWSER }, async () => {
  await withConsole({ size: 1 }, async ({ open }) => {
    const page = await open();
    equal((await page.locator("nav a").allTextContents()).includes("Break it"), false);
  });
});
