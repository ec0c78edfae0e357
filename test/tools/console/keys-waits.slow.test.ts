// Only in a full run.
/** In a real browser, Keys keeps a person's text and place while a server is slow, a key is held down, or the list is read anew. */
import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import type { Page } from "playwright-core";
import { LACKS_BROWSER, typeInto } from "./browser.ts";
import { becomes, button, focusOf, type Other, rowOf, valueBox, withScenes } from "./keys-page.ts";

const withKey = { before: (other: Other) => other.put("k", "1"), view: "keys=k" };
const numbered = (count: number) => Array.from({ length: count }, (_, index) => `n${String(index).padStart(4, "0")}`);
const scrollTopOf = (page: Page): Promise<number> => page.evaluate('document.querySelector(".rows").scrollTop');

async function type(page: Page, text: string): Promise<void> {
  await button(page, "Edit").click();
  await valueBox(page).press("Control+Home");
  await typeInto(valueBox(page), text);
}

test("waits in Keys", { skip: LACKS_BROWSER }, (t) =>
  withScenes(t, 1, async (scene) => {
    await scene("a held Enter stops at the question", withKey, async ({ page, other }) => {
      await type(page, "mine");
      await button(page, "Review change").focus();
      await page.keyboard.down("Enter");
      await becomes(() => focusOf(page), "Save");
      await page.keyboard.down("Enter");
      await page.keyboard.up("Enter");
      await page.keyboard.press("Escape");
      equal(await valueBox(page).inputValue(), "mine1");
      equal(await other.get("k"), "1");
    });

    const many = { before: (other: Other) => other.putAll(numbered(900)) };
    await scene("the list stays in its place when deleted keys are shown", many, async ({ page, other }) => {
      await rowOf(page, "n0000").waitFor();
      await page.evaluate('document.querySelector(".rows").scrollTop = 300 * 28');
      await rowOf(page, "n0310").waitFor();
      await other.delete("n0310");
      await rowOf(page, "n0310").waitFor({ state: "detached" });
      await page.getByLabel("Deleted keys too").check();
      await rowOf(page, "n0310").getByText("deleted").waitFor();
      equal(await scrollTopOf(page), 300 * 28);
      await page.getByLabel("Deleted keys too").uncheck();
      await rowOf(page, "n0310").waitFor({ state: "detached" });
      equal(await scrollTopOf(page), 300 * 28);
    });

    const versions = async (other: Other) => {
      for (let version = 0; version < 105; version++) {
        await other.put("busy", `${version}`);
      }
    };
    await scene(
      "a failure to load older versions ends with its cause",
      { before: versions, view: "keys=busy" },
      async ({ page, servers }) => {
        const old = page.locator(".pane").getByText("This may be out of date");
        await button(page, "Older versions").waitFor();
        servers.pause(0);
        try {
          await button(page, "Older versions").click();
          await old.waitFor();
        } finally {
          servers.resume(0);
        }
        await old.waitFor({ state: "detached" });
      },
    );

    const words = ["שלום", "mu\u0308de"];
    await scene(
      "a name is cut neither within a letter nor where it runs leftwards",
      { before: (other) => other.putAll(words) },
      async ({ page }) => {
        await becomes(() => page.locator(".rows .head").allTextContents(), ["mu\u0308", "שלום"]);
      },
    );
  }),
);

test("a change on its way can be neither edited nor called off", { skip: LACKS_BROWSER }, (t) =>
  withScenes(t, 3, (scene) =>
    scene("all servers are paused", withKey, async ({ page, other, servers }) => {
      await type(page, "mine");
      await button(page, "Review change").click();
      const all = [0, 1, 2];
      try {
        for (const server of all) {
          servers.pause(server); // the page waits two seconds for each
        }
        await button(page, "Save").click();
        await page.keyboard.press("Escape");
        equal(await valueBox(page).count(), 0);
        await page.evaluate('location.hash = "#keys"');
        await page.locator(".unsaved button").click();
        deepEqual([await button(page, "Edit").isDisabled(), await button(page, "Discard").isDisabled()], [true, true]);
      } finally {
        for (const server of all) {
          servers.resume(server);
        }
      }
      await page.locator("pre.value").getByText("mine1").waitFor();
      equal(await other.get("k"), "mine1");
    }),
  ),
);
