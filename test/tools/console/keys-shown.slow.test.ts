// Only in a full run.
/** In a real browser, Keys shows every difference and every match, offers only what works, and searches as the other views do. */
import { deepEqual, doesNotMatch, equal, ok } from "node:assert/strict";
import { test } from "node:test";
import type { Page } from "playwright-core";
import type { Servers } from "../../support/stores.ts";
import { checkLooks, LACKS_BROWSER } from "./browser.ts";
import { becomes, button, labelsOf, type Other, type Scenes, valueBox, withScenes } from "./keys-page.ts";

/** Opens the key k, which has had these values. */
const withVersions = (...values: readonly string[]) => ({
  view: "keys=k",
  async before(other: Other) {
    for (const value of values) {
      await other.put("k", value);
    }
  },
});
const summaryOf = (page: Page): Promise<string[]> => page.locator(".what").first().locator("> *").allTextContents();
const changesOf = (page: Page): Promise<string[]> => page.locator(".difference :is(.removed, .added)").allTextContents();
const paneText = async (page: Page): Promise<string> => (await page.locator(".pane").textContent()) ?? "";

async function review(page: Page, text: string): Promise<void> {
  await button(page, "Edit").click();
  await valueBox(page).fill(text);
  await button(page, "Review change").click();
}

/** Whether the first occurrence of a character in the list is drawn, and is not cut off. */
function isDrawn(page: Page, character: string): Promise<boolean> {
  return page.evaluate(`(() => {
    const texts = document.createTreeWalker(document.querySelector(".rows tbody"), NodeFilter.SHOW_TEXT);
    while (texts.nextNode() && !texts.currentNode.data.includes("${character}"));
    const [range, node] = [new Range(), texts.currentNode];
    range.setStart(node, node.data.indexOf("${character}"));
    range.setEnd(node, range.startOffset + 1);
    const { x, y, width, height } = range.getBoundingClientRect();
    return document.elementFromPoint(x + width / 2, y + height / 2) === node.parentElement;
  })()`);
}

async function differences(scene: Scenes): Promise<void> {
  await scene("a summary has the lines that went and came", withVersions('[{"n":1},{"n":9}]'), async ({ page, other }) => {
    for (const [value, summary] of [
      ['[{"n":2},{"n":3}]', ['−"n": 1', '+"n": 2', '−"n": 9', '+"n": 3']],
      ['[{"n":2},{"n":3}] ', ['−[{"n":2},{"n":3}]', '+[{"n":2},{"n":3}]·']],
      ["a: 1\nb: 2\nc: 3", ['−[{"n":2},{"n":3}]·', "+a: 1", "+b: 2", "+c: 3"]],
      ["a: 5\nc: 3", ["−a: 1", "−b: 2", "+a: 5"]],
      ["a: 5\nc: 3\n1\n2\n3\n4", ["+1", "+2", "+3", "…"]],
    ] as const) {
      await other.put("k", value);
      await becomes<readonly string[]>(() => summaryOf(page), summary);
    }
  });

  const unseen = withVersions("a\nb\r\nc d\ne\ncaf\u00e9", "a  \nb\nc\u00a0d\n\te\u200b\ncafe\u0301\n");
  await scene("a difference names what cannot be seen", unseen, async ({ page }) => {
    await page.locator(".version").first().click();
    const removed = ["−a", "−bCR", "−c d", "−e", "−caf\u00e9"];
    deepEqual(await changesOf(page), [...removed, "+a··", "+b", "+cU+00A0d", "+tabeU+200B", "+cafeU+0301", "+empty line"]);
    await checkLooks(page);
  });

  await scene("their value stays in view while mine is edited", withVersions("1"), async ({ page, other }) => {
    await review(page, "mine");
    await other.put("k", "theirs");
    await page.keyboard.press("Enter");
    await button(page, "Edit mine").click();
    await valueBox(page).fill("mine and");
    await becomes(() => page.locator("pre.value").allTextContents(), ["theirs"]);
    await other.put("k", "theirs again");
    await becomes(() => page.locator("pre.value").allTextContents(), ["theirs again"]);
  });

  await scene("a conflict no longer tells of a key that has changed again", withVersions("1"), async ({ page, other }) => {
    await review(page, "mine");
    await other.delete("k");
    await page.keyboard.press("Enter");
    await page.getByText("The key is deleted now.").waitFor();
    await other.put("k", "theirs");
    await page.getByText("This key exists already").waitFor();
    doesNotMatch(await paneText(page), /deleted now|what is stored/);
  });

  await scene("a version behind a compaction is not told as all new", withVersions("1", "2"), async ({ page, other }) => {
    await other.ask("kv/compaction", { revision: await other.put("unrelated") });
    await page.getByText("Older versions are gone").waitFor();
    await page.locator(".version").click();
    deepEqual(await changesOf(page), []);
    doesNotMatch(await paneText(page), /begins at/);
  });

  await scene("JSON of any depth is shown", withVersions(`${"[".repeat(50_000)}${"]".repeat(50_000)}`), ({ page }) =>
    page.getByText("This is the beginning of").waitFor(),
  );
}

async function names(scene: Scenes): Promise<void> {
  const long = `A${"x".repeat(200)}Q${"x".repeat(400)}Z`;
  for (const width of [1280, 390]) {
    const setting = { width, before: (other: Other) => other.put(long) };
    await scene(`a long name shows its ends, and a match, in ${width} px`, setting, async ({ page }) => {
      await becomes(() => labelsOf(page), [long]);
      deepEqual([await isDrawn(page, "A"), await isDrawn(page, "Z")], [true, true]);
      await page.getByRole("searchbox").fill("xqx");
      await becomes(() => page.locator(".rows mark").allTextContents(), ["xQx"]);
      deepEqual([await isDrawn(page, "A"), await isDrawn(page, "Q"), await isDrawn(page, "Z")], [true, true, true]);
    });
  }

  const longer = "n".repeat(5000);
  const phone = { width: 390, height: 700, view: `keys=${longer}`, before: (other: Other) => other.put(longer) };
  await scene("a very long name leaves the value on the screen", phone, async ({ page }) => {
    const box = await page.locator("pre.value").boundingBox();
    ok(box !== null && box.y + box.height < phone.height, `the value is at ${box?.y}`);
    await checkLooks(page);
  });

  const all = ["Ann Lee", "Anna", "Straße", "cafe\u0301 1", "caf\u00e9 2", "tab\there"];
  const everywhere = {
    async before(other: Other) {
      for (const [index, name] of all.entries()) {
        await other.ask("lease/grant", { ID: index + 1, TTL: 600 });
        await other.put(name, "v", index + 1);
        await other.ask("auth/role/add", { name });
      }
    },
  };
  await scene("Keys, Clients and Users find the same names", everywhere, async ({ page }) => {
    const cells = (name: string) => page.getByRole("region", { name, exact: true }).locator("td:first-child");
    const views = { Keys: page.locator(".rows mark"), Clients: cells("Leases"), Users: cells("Roles") };
    for (const [view, found] of Object.entries(views)) {
      await page.getByRole("link", { name: view, exact: true }).click();
      await page.getByRole("heading", { level: 1, name: view }).waitFor();
      for (const [text, inViews] of [
        ["CAF\u00c9", { Keys: ["cafe\u0301", "caf\u00e9"], Clients: ["4", "5"], Users: ["cafe\u0301 1", "caf\u00e9 2"] }],
        ["ann ", { Keys: ["Ann "], Clients: ["1"], Users: ["Ann Lee"] }],
        ["asse", { Keys: ["aße"], Clients: ["3"], Users: ["Straße"] }],
        ["b\\u0009", { Keys: ["b\\x09"], Clients: ["6"], Users: ["tab\\x09here"] }],
      ] as const) {
        await page.getByRole("searchbox").fill(text);
        await becomes<readonly string[]>(() => found.allTextContents(), inViews[view as keyof typeof views]);
      }
    }
  });
}

async function buttons(scene: Scenes): Promise<void> {
  await scene("a value with NUL cannot be edited", withVersions("a\0b"), async ({ page }) => {
    ok(await button(page, "Edit").isDisabled());
  });

  await scene("nor can a binary or long value that is restored", withVersions("a\0b", "x".repeat(200_001), "1"), async ({ page }) => {
    for (const index of [1, 2]) {
      await page.locator(".version").nth(index).click();
      await button(page, /^Restore revision/).click();
      await button(page, "Discard").waitFor();
      equal(await button(page, "Edit").count(), 0);
      await button(page, "Discard").click();
    }
  });

  await scene("Enter leads from a new key's name to its value", {}, async ({ page }) => {
    await button(page, "New key").click();
    await page.getByLabel("Name").fill("k");
    await page.keyboard.press("Enter");
    await page.keyboard.type("typed");
    deepEqual([await page.getByLabel("Name").inputValue(), await valueBox(page).inputValue()], ["k", "typed"]);
  });

  await scene("the stored value is neither restored nor called a change", withVersions("1", "2", "1"), async ({ page }) => {
    await page.locator(".version").nth(2).click();
    await page.locator(".difference").waitFor();
    equal(await button(page, /^Restore/).count(), 0);
    await review(page, "1");
    equal(await page.locator(".question").textContent(), "Nothing is changed.");
  });

  await scene("a save that would be refused gives way to a comparison", withVersions("1"), async ({ page, other }) => {
    await review(page, "mine");
    await other.put("k", "theirs");
    await page.getByText("Somebody changed this key").waitFor();
    equal(await button(page, /^Save/).count(), 0);
    await button(page, "Compare with theirs").click();
    await becomes(() => changesOf(page), ["−theirs", "+mine"]);
  });

  await scene("a save whose answer was lost is not told as somebody else's", withVersions("1"), async ({ page, other }) => {
    await review(page, "mine");
    await page.route("**/kv/txn", (route) => route.abort());
    await button(page, "Save").click();
    await page.getByText("may still be saved").waitFor();
    await other.put("k", "mine");
    await page.getByText(/^The key has this value already/).waitFor();
    doesNotMatch(await paneText(page), /Somebody|may still be saved/);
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
  await scene("Save goes with the right to write", ann, async ({ page, other }) => {
    await review(page, "mine");
    await other.ask("auth/role/grant", { name: "ann", perm: { permType: "READ", key: btoa("k"), range_end: btoa("l") } });
    await page.getByText("You may read this key, but not change it.").waitFor();
    equal(await button(page, "Save").count(), 0);
  });
}

test("what Keys shows and offers", { skip: LACKS_BROWSER }, (t) =>
  withScenes(t, 1, async (scene) => {
    await differences(scene);
    await names(scene);
    await buttons(scene);
  }),
);
