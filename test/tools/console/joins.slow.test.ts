// Only in a full run.
/** A page that stays open while a server joins, and while its own server is removed. */
import { doesNotMatch, equal, match } from "node:assert/strict";
import { test } from "node:test";
import { PATIENCE_MS } from "../../support/wait.ts";
import { LACKS_BROWSER, tokenOf, withConsole } from "./browser.ts";
import { goTo, handOverTo, rowOf, verdictAfter } from "./member-rows.ts";

test("the page follows the members", { skip: LACKS_BROWSER }, async (t) => {
  await withConsole({ size: 4, founders: 3 }, async ({ cluster, open }) => {
    const page = await open({ view: `token=${await tokenOf(cluster)}` });
    page.setDefaultTimeout(PATIENCE_MS);
    const [home, joiner] = [cluster.server(0), cluster.server(3)];

    await t.test("a server that joins needs no reload", async () => {
      await verdictAfter(page, /^All is well\.$/);
      cluster.start(3);
      await page.getByText("4 of 4 servers answer.").waitFor();
      await rowOf(page, joiner).getByText("votes").waitFor();
    });

    await t.test("the worker itself refuses an address that is no member's, since no policy does for IPv6", async () => {
      const answer = await page.evaluate(`new Promise((resolve) => {
        const { port1, port2 } = new MessageChannel();
        port1.onmessage = ({ data }) => resolve(data.text);
        new Worker("relay.js").postMessage({ url: "http://${home.paxosAddress}/", init: {} }, [port2]);
      })`);
      match(String(answer), /is not at a member$/);
    });

    await t.test("the user chooses who takes over", async () => {
      await goTo(page, "Members");
      await handOverTo(page, joiner);
      equal(await cluster.awaitCoordinator(), joiner.index);
    });

    await t.test("Copy is off where the browser offers no clipboard, as by http from another machine", async () => {
      const copy = page.getByRole("region", { name: "Add a server" }).getByRole("button", { name: "Copy" });
      equal(await copy.isEnabled(), true);
      await page.evaluate("delete Navigator.prototype.clipboard");
      await goTo(page, "Keys");
      await goTo(page, "Members");
      equal(await copy.isEnabled(), false);
    });

    await t.test("after its own server is removed, the page names an address that works, and the token goes along", async () => {
      const replica = Number((await cluster.statusOf(0)).replicaId);
      home.mayEnd(true);
      await cluster.adminOf(joiner.index).changeMembers({ kind: "remove", replica });
      await home.ended();
      await rowOf(page, home).waitFor({ state: "detached" });
      await page.getByRole("status").filter({ hasText: "This page came from" }).getByRole("link").click();
      await page.waitForURL(({ host }) => host !== home.clientAddress);
      await goTo(page, "Members");
      await page.getByRole("button", { name: "Hand over…" }).waitFor();
      doesNotMatch(await page.locator("body").innerText(), /came from|Read only/);
    });
  });
});
