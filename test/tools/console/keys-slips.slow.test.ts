// Only in a full run.
/** In a real browser, a slip loses no typed text and overwrites nobody's change, and what the page says about a save is true. */
import { deepEqual, doesNotMatch, equal, match, notEqual } from "node:assert/strict";
import { test } from "node:test";
import type { Page } from "playwright-core";
import type { Servers } from "../../support/stores.ts";
import { LACKS_BROWSER, typeInto } from "./browser.ts";
import { becomes, button, focusOf, logIn, type Other, rowOf, valueBox, withScenes } from "./keys-page.ts";

const withKey = (value: string) => ({ before: (other: Other) => other.put("k", value), view: "keys=k" });
const paneText = async (page: Page): Promise<string> => (await page.locator(".pane").textContent()) ?? "";

/** Types at the start of the value, and goes on to the review. */
async function edit(page: Page, text: string): Promise<void> {
  await button(page, "Edit").click();
  await valueBox(page).press("Control+Home");
  await typeInto(valueBox(page), text);
  await page.keyboard.press("Control+Enter");
  await button(page, "Save").waitFor();
}

async function typeNewKey(page: Page, name: string, value: string): Promise<void> {
  await button(page, "New key").click();
  await typeInto(page.getByLabel("Name"), name);
  await typeInto(valueBox(page), value);
}

test("slips in Keys", { skip: LACKS_BROWSER }, (t) =>
  withScenes(t, 1, async (scene) => {
    await scene("Enter twice overwrites nobody's change, also at a second conflict", withKey("1"), async ({ page, other }) => {
      await edit(page, "mine");
      await other.put("k", "theirs");
      await page.keyboard.press("Enter");
      await button(page, /^Save mine/).waitFor();
      equal(await focusOf(page), "Edit mine");
      const revision = await other.put("k", "theirs again");
      await button(page, /^Save mine|^Compare/).press("Enter");
      await button(page, `Save mine over revision ${revision}`).waitFor();
      await page.keyboard.press("Enter");
      equal(await valueBox(page).inputValue(), "mine1");
      equal(await other.get("k"), "theirs again");
    });

    await scene("Enter twice deletes nothing, and Escape ends the question", withKey("1"), async ({ page, other }) => {
      await button(page, "Delete …").press("Enter");
      await button(page, "Keep it").waitFor();
      equal(await focusOf(page), "Keep it");
      await page.keyboard.press("Escape");
      await button(page, "Edit").waitFor();
      notEqual(await focusOf(page), "BODY");
      equal(await other.get("k"), "1");
    });

    await scene("the focus stays on a control after a save and at each later write", withKey("1"), async ({ page, other }) => {
      await edit(page, "2");
      await page.keyboard.press("Enter");
      await page.getByText(/^Saved at revision/).waitFor();
      notEqual(await focusOf(page), "BODY");
      await other.delete("k");
      await button(page, /^Restore revision/).waitFor();
      notEqual(await focusOf(page), "BODY");
      doesNotMatch(await paneText(page), /Saved at/);
    });

    const line = Array.from({ length: 300 }, (_, index) => `flag${index}=off`).join(" ");
    await scene("a conflict shows their change in a long line, and mine", withKey(line), async ({ page, other }) => {
      await edit(page, "MINE ");
      await other.put("k", line.replace("flag200=off", "flag200=THEIRS"));
      await page.keyboard.press("Enter");
      await button(page, /^Save mine/).waitFor();
      match((await page.locator(".difference .removed").textContent()) ?? "", /flag200=THEIRS/);
      match((await page.locator(".difference .added").textContent()) ?? "", /MINE flag0=off.*flag200=off/);
    });

    await scene("a new key outlives a click on a row, at each step", { before: (other) => other.put("k") }, async ({ page }) => {
      await typeNewKey(page, "fresh", "typed");
      await rowOf(page, "k").click();
      await button(page, "Edit").waitFor();
      await button(page, "New key").click();
      deepEqual([await page.getByLabel("Name").inputValue(), await valueBox(page).inputValue()], ["fresh", "typed"]);
      await button(page, "Review change").click();
      await rowOf(page, "k").click();
      await typeNewKey(page, "fresh", "other");
      await button(page, "Review change").click();
      await page.locator("#new-key:invalid").waitFor();
      await page.locator(".unsaved").getByText("fresh").click();
      await page.locator(".difference").getByText("typed").waitFor();
    });

    await scene("a reload asks first, but only if text was typed", withKey("1"), async ({ page }) => {
      const questions: string[] = [];
      page.on("dialog", (dialog) => void dialog.dismiss().then(() => questions.push(dialog.type())));
      await button(page, "Edit").click();
      await page.reload();
      await edit(page, "mine");
      await page.evaluate("setTimeout(() => location.reload())");
      await becomes(async () => questions, ["beforeunload"]);
      await page.locator(".difference").getByText("mine1").waitFor();
    });

    const leased = async (other: Other) => {
      await other.ask("lease/grant", { ID: 7, TTL: 600 });
      await other.put("k", "1", 7);
    };
    await scene("a save says that the key's lease has ended", { before: leased, view: "keys=k" }, async ({ page, other }) => {
      await edit(page, "mine");
      doesNotMatch(await paneText(page), /never expires|somebody's lease/);
      await other.ask("lease/revoke", { ID: 7 });
      await page.keyboard.press("Enter");
      await page.getByText("Once saved, it never expires.").waitFor();
      await button(page, "Save mine without a lease").click();
      await becomes(() => other.get("k"), "mine1");
    });

    await scene("a backslash in a new name is one, unless escapes are asked for", {}, async ({ page, other }) => {
      for (const hasEscapes of [false, true]) {
        await typeNewKey(page, "\\\\srv\\x41", `${hasEscapes}`);
        await (hasEscapes && page.getByLabel("Read backslashes as escapes").check());
        await button(page, "Review change").click();
        await button(page, "Save").click();
        await page.getByText(/^Saved at revision/).waitFor();
        equal(await other.get(hasEscapes ? "\\srvA" : "\\\\srv\\x41"), `${hasEscapes}`);
      }
    });

    await scene(
      "a new key of an old one's name is not told as created just now",
      { before: (other) => other.put("k") },
      async ({ page }) => {
        await typeNewKey(page, "k", "mine");
        await button(page, "Review change").click();
        match(
          (await page.locator(".pane .note.hot").textContent()) ?? "",
          /^This key exists already, at revision \d+\. Your text is kept\.$/,
        );
      },
    );

    await scene("deleting a key that is gone names no revision", withKey("1"), async ({ page, other }) => {
      await button(page, "Delete …").click();
      await other.delete("k");
      await other.put("unrelated");
      doesNotMatch((await page.locator(".pane .note.hot").textContent()) ?? "", /Your text/);
      await button(page, "Delete").click();
      await page.getByText("The key is deleted already.").waitFor();
    });

    const ann = {
      user: "ann",
      view: "keys=k",
      async before(other: Other, servers: Servers) {
        await other.put("k");
        await servers.addUser("ann", "ann", "k");
        await servers.enableUsers();
      },
    };
    await scene("a new key outlives a login, and a refused delete speaks of no text", ann, async ({ page, other }) => {
      await typeNewKey(page, "k2", "typed");
      await other.ask("auth/user/changepw", { name: "ann", password: "ann" });
      await logIn(page, "ann");
      deepEqual([await page.getByLabel("Name").inputValue(), await valueBox(page).inputValue()], ["k2", "typed"]);
      await button(page, "Discard").click();
      await button(page, "Delete …").click();
      await page.route("**/kv/txn", async (route) => {
        await other.ask("auth/role/grant", { name: "ann", perm: { permType: "READ", key: btoa("k"), range_end: btoa("l") } });
        await route.continue();
      });
      await button(page, "Delete").click();
      equal(await page.locator(".pane [role=alert]").textContent(), "Not deleted: you need the rights to read and to write this key.");
    });
  }),
);

test("a save without a quorum blames no connection", { skip: LACKS_BROWSER }, (t) =>
  withScenes(t, 3, (scene) =>
    scene("two of three servers are dead", withKey("1"), async ({ page, servers }) => {
      await edit(page, "mine");
      await Promise.all([servers.kill(1), servers.kill(2)]);
      await page.locator("header").getByText("blocked").waitFor();
      await page.locator(".finder").getByText("No quorum confirms this list").waitFor();
      await button(page, "Save").click();
      match(
        (await page.locator(".pane [role=alert]").last().textContent()) ?? "",
        /^The cluster takes no writes now\. .* Your text is kept\.$/,
      );
    }),
  ),
);
