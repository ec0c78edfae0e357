/** The tree, a search and a key's history follow the store in a real browser, whoever changes it, or they say that they are old. */
import { deepEqual, doesNotMatch, equal, ok } from "node:assert/strict";
import { test } from "node:test";
import { ONLY_IN_FULL } from "../../../src/base/testing/run-settings.ts";
import { checkLooks, LACKS_BROWSER, typeInto } from "./browser.ts";
import { becomes, button, labelsOf, type Other, rowOf, valueBox, withScenes } from "./keys-page.ts";

test("the first use of Keys", { skip: LACKS_BROWSER }, (t) =>
  withScenes(t, 1, async (scene) => {
    await scene("a new key gets its row, also from another client, before and behind the others", {}, async ({ page, other }) => {
      await page.getByText(/^0 keys/).waitFor();
      await button(page, "New key").click();
      await typeInto(page.getByLabel("Name"), "app/colour");
      await typeInto(valueBox(page), "red");
      await button(page, "Review change").click();
      await button(page, "Save").click();
      await becomes(() => labelsOf(page), ["app/", "colour"]);
      await page.getByText(/^1 key,/).waitFor();
      await other.putAll(["aaa", "zebra", "app/zone"]);
      await becomes(() => labelsOf(page), ["aaa", "app/", "colour", "zone", "zebra"]);
      await other.deletePrefix("app/");
      await becomes(() => labelsOf(page), ["aaa", "zebra"]);
      await button(page, /^Restore revision/).click();
      await button(page, "Save").click();
      await becomes(() => labelsOf(page), ["aaa", "app/", "colour", "zebra"]);
    });

    await scene(
      "a search keeps typed spaces, and follows the store",
      { before: (other) => other.putAll(["my key", "mykey"]) },
      async ({ page, other }) => {
        await typeInto(page.getByRole("searchbox"), "my ");
        await page.getByText("1 key found.").waitFor();
        await typeInto(page.getByRole("searchbox"), "key");
        await becomes(() => labelsOf(page), ["my key"]);
        await other.delete("my key");
        await page.getByText("No key found.").waitFor();
        await other.put("not MY KEY");
        await becomes(() => labelsOf(page), ["not MY KEY"]);
      },
    );
  }),
);

const numbered = (prefix: string, count: number) =>
  Array.from({ length: count }, (_, index) => `${prefix}${String(index).padStart(4, "0")}`);

test("Keys follows the store", { skip: LACKS_BROWSER || ONLY_IN_FULL }, (t) =>
  withScenes(t, 1, async (scene) => {
    await scene("a search ignores the case of all letters", { before: (other) => other.put("obst/Äpfel") }, async ({ page }) => {
      await typeInto(page.getByRole("searchbox"), "äP");
      await becomes(() => labelsOf(page), ["obst/Äpfel"]);
    });

    const many = (other: Other) => other.putAll([...numbered("a", 100), ...numbered("many/", 9000)]);
    await scene("a link brings its row into view", { before: many, view: "keys=many%2F8000" }, async ({ page }) => {
      const isInView = async (name: string) => {
        const { y = -1 } = (await rowOf(page, name).boundingBox()) ?? {};
        return y > 100 && y < 900;
      };
      await becomes(() => isInView("8000"), true);
      await page.evaluate('location.hash = "#keys=a0003"');
      await becomes(() => isInView("a0003"), true);
      await page.goBack();
      await page.getByRole("treegrid").press("ArrowUp");
      await page.getByText("Show from the start").click();
      await rowOf(page, "0000").waitFor();
    });

    await scene(
      "Enter opens the row that is marked, also after others came",
      { before: (other) => other.putAll(["b", "c"]) },
      async ({ page, other }) => {
        await rowOf(page, "c").waitFor();
        await page.getByRole("treegrid").press("ArrowDown");
        await other.put("bb");
        await rowOf(page, "bb").waitFor();
        await page.keyboard.press("Enter");
        equal(await page.locator("h2.path").textContent(), "c");
      },
    );

    await scene(
      "a link's row stays in view below a large open folder",
      { before: (other) => other.putAll([...numbered("a/", 3000), "b"]) },
      async ({ page }) => {
        await rowOf(page, "a/").click();
        await rowOf(page, "0000").waitFor();
        await page.evaluate('location.hash = "#keys=b"');
        await page.locator('.rows [aria-expanded="false"]').waitFor();
        deepEqual(await labelsOf(page), ["a/", "b"]);
      },
    );

    const versions = async (other: Other) => {
      for (let version = 0; version < 105; version++) {
        await other.put("busy", `${version}`);
      }
    };
    await scene("older versions come once, and go with a compaction", { before: versions, view: "keys=busy" }, async ({ page, other }) => {
      const revisions = () => page.locator(".version > span:first-child").allTextContents();
      await button(page, "Older versions").evaluate((more: { click(): void }) => [more.click(), more.click()]);
      await becomes(async () => (await revisions()).length >= 105, true);
      const revision = await other.put("busy", "last");
      await page.getByText("−104+last").waitFor();
      equal((await revisions()).length, 106);
      await other.ask("kv/compaction", { revision });
      await becomes(async () => (await revisions()).length, 1);
    });

    const restarted = { before: (other: Other) => other.put("old"), view: "keys=old" };
    await scene("without a server the lists say so, and afterwards times are bounds", restarted, async ({ page, servers }) => {
      await rowOf(page, "old").waitFor();
      await servers.stop(0);
      try {
        await page.locator(".finder").getByText("This may be out of date").waitFor();
        await page.locator(".pane").getByText("This may be out of date").waitFor();
      } finally {
        servers.restart(0);
        await servers.leader();
      }
      await becomes(() => page.getByText("This may be out of date").count(), 0);
      await page
        .locator(".version")
        .first()
        .getByText(/^over \d+ s ago$/)
        .waitFor();
      doesNotMatch((await page.locator(".pane").textContent()) ?? "", /before \d+ s ago/);
    });

    const pods = ["7d9f8b6c54-x2x9z", "7d9f8b6c54-q8w4e"].map(
      (pod) => `/registry/pods/kube-system/ingress-nginx-controller-admission-${pod}`,
    );
    const long = (other: Other) => other.putAll([...pods, ...numbered("a-folder-with-quite-a-long-name-indeed/", 9000)]);
    for (const width of [1280, 320]) {
      await scene(`long names keep their ends, and folders their counts, at ${width} px`, { before: long, width }, async ({ page }) => {
        /** Whether the last character of `text` is what a person sees at its place. */
        const showsEndOf = (text: string) =>
          page.evaluate(`(() => {
            const walker = document.createTreeWalker(document.querySelector(".rows tbody"), NodeFilter.SHOW_TEXT);
            while (walker.nextNode() && !walker.currentNode.data.endsWith(${JSON.stringify(text)}));
            const node = walker.currentNode, range = new Range();
            range.setStart(node, node.length - 1);
            range.setEnd(node, node.length);
            const { right, top, height } = range.getBoundingClientRect();
            return document.elementFromPoint(right - 1, top + height / 2) === node.parentElement;
          })()`);
        await page.getByText("9,000", { exact: true }).waitFor();
        ok(await showsEndOf("9,000"));
        await typeInto(page.getByRole("searchbox"), "/pods/");
        await page.getByText(/^2 keys found/).waitFor();
        deepEqual([await showsEndOf("x2x9z"), await showsEndOf("q8w4e")], [true, true]);
        await checkLooks(page);
      });
    }

    const notice = { name: "ann", role: "ann", perm: { key: btoa("notice") }, key: btoa("notice") };
    await scene(
      "a user who may only read is offered no change, and a search follows her rights",
      {
        user: "ann",
        async before(other, servers) {
          await other.putAll(["notice", "app/note"]);
          await servers.addUser("ann", "ann");
          await other.ask("auth/role/grant", notice);
          await servers.enableUsers();
        },
      },
      async ({ page, other }) => {
        const offers = () => page.getByRole("button", { name: /^(Edit|Delete …|New key|Restore.*)$/ }).allTextContents();
        await typeInto(page.getByRole("searchbox"), "not");
        await rowOf(page, "notice").click();
        await page.locator("pre.value").waitFor();
        deepEqual(await offers(), []);
        await other.ask("auth/role/grant", { name: "ann", perm: { permType: "READWRITE", key: btoa("app/"), range_end: btoa("app0") } });
        await becomes(() => labelsOf(page), ["app/note", "notice"]);
        await becomes(offers, ["New key"]);
        await other.ask("auth/role/revoke", notice);
        await becomes(() => labelsOf(page), ["app/note"]);
        await rowOf(page, "app/note").click();
        await becomes(offers, ["New key", "Edit", "Delete …"]);
      },
    );
  }),
);
