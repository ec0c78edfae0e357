// Only in a full run.
/** Members offers only changes that the servers would make, and the page follows them: also when it loses its own server. */
import { deepEqual, doesNotMatch, equal } from "node:assert/strict";
import { test } from "node:test";
import type { Page } from "playwright-core";
import { askHttp } from "../../support/http-ask.ts";
import { PATIENCE_MS } from "../../support/wait.ts";
import { LACKS_BROWSER, tokenOf, withConsole } from "./browser.ts";
import { goTo, rowOf, verdictAfter } from "./member-rows.ts";

const STATUS = /Admin\/Status/;
const buttonsOf = (page: Page): Promise<string[]> => page.getByRole("dialog").getByRole("button").allInnerTexts();

test("changes of the members", { skip: LACKS_BROWSER }, async (t) => {
  await withConsole({ size: 4, founders: 3, settings: { quorum: "majority" } }, async ({ cluster, open }) => {
    const learner = cluster.server(3);
    learner.start({ electable: "false" });
    const token = await tokenOf(cluster);
    const page = await open({ view: `token=${token}` });
    page.setDefaultTimeout(PATIENCE_MS);
    await goTo(page, "Members");
    const idOf = async (index: number): Promise<bigint> => (await cluster.statusOf(index)).replicaId;
    const ids = [await idOf(0), await idOf(1), await idOf(2)];
    const ask = (index: number) => page.getByRole("button", { name: `Remove… server ${ids[index]}` });
    const promote = page.getByRole("button", { name: "Promote" });

    await t.test("Promote is offered unless the coordinator says that the server catches up", async () => {
      // A real server is behind for too short a time, so the lag in the real answers is raised.
      let lag = '"lag":"5000","behind":true';
      await promote.waitFor();
      await page.route(STATUS, async (route) => {
        const response = await route.fetch();
        await route.fulfill({ response, body: (await response.text()).replaceAll(/"lag":"\d+"(,"behind":true)?/g, lag) });
      });
      try {
        await promote.waitFor({ state: "detached" });
        await rowOf(page, learner).getByText("catches up").waitFor();
        lag = '"lag":"1000"'; // as with a window_slots of 4096
        await promote.waitFor();
      } finally {
        await page.unrouteAll({ behavior: "ignoreErrors" });
      }
    });

    await t.test("a refusal does not stay", async () => {
      const killed = Promise.withResolvers<void>();
      await page.route(/ChangeMembers/, (route) => killed.promise.then(() => route.continue()), { times: 1 });
      await promote.click();
      await learner.kill();
      await rowOf(page, learner).getByText("no answer").waitFor();
      await promote.waitFor({ state: "detached" });
      killed.resolve();
      const refusal = page.getByText("it cannot vote");
      await refusal.waitFor();
      learner.start({ electable: "false" });
      await promote.waitFor();
      await refusal.waitFor({ state: "detached" });
    });

    await t.test("a question can be asked again at once", async () => {
      await ask(1).click();
      const keep = await page.getByRole("button", { name: "Keep it" }).elementHandle();
      // Within one task, so before the browser tells that the dialog has closed.
      await ask(1).evaluate(async (again, refusal) => {
        refusal?.click();
        await Promise.resolve();
        again.click();
      }, keep);
      await page.getByRole("button", { name: "Keep it" }).click();
    });

    await t.test("a removal that would leave no quorum is not offered", async () => {
      await cluster.server(2).kill();
      await rowOf(page, cluster.server(2)).getByText("does not answer").waitFor();
      await ask(1).click();
      try {
        deepEqual(await buttonsOf(page), ["Keep it"]);
        await page.getByRole("dialog").getByText("too few voters would answer").waitFor();
      } finally {
        await page.keyboard.press("Escape");
        cluster.start(2);
        await cluster.awaitVoters([0, 1, 2]);
      }
    });

    await t.test("a removed server leaves the page, although a newcomer has its address", async () => {
      await goTo(page, "Cluster");
      await verdictAfter(page, /^All is well\.$/);
      const id = await idOf(3);
      await learner.kill();
      await page.context().setOffline(true);
      await verdictAfter(page, /^No server answers\.$/);
      await cluster.admin().changeMembers({ kind: "remove", replica: Number(id) });
      const request = JSON.stringify({ peerURLs: [`http://${learner.paxosAddress}`], isLearner: true });
      const added = await askHttp(cluster.server(0).clientAddress, "/v3/cluster/member/add", request, {
        headers: { authorization: `Bearer ${token}` },
      });
      equal(added.status, 200, added.text);
      await page.context().setOffline(false);
      await page.getByText("3 of 3 servers answer.").waitFor();
      doesNotMatch(await page.locator(".servers").innerText(), new RegExp(`Server ${id}`));
    });

    const other = await open({ view: `token=${token}` });
    other.setDefaultTimeout(PATIENCE_MS);
    await other.evaluate('location.hash = "keys=a%2Fb"');
    const home = cluster.server(0);

    await t.test("the page says that it moves when its own server is removed, and does", async () => {
      await goTo(page, "Members");
      await ask(0).click();
      const question = await page.getByRole("dialog").innerText();
      home.mayEnd(true);
      await page.getByRole("button", { name: `Remove server ${ids[0]}`, exact: true }).click();
      equal(question.includes("This page came from it"), true, question);
      await page.waitForURL(({ host, hash }) => host !== home.clientAddress && hash === "#members");
      await page.getByRole("button", { name: "Hand over…" }).waitFor();
    });

    await t.test("another page of that server leads to the same view at a member", async () => {
      await other.getByRole("status").filter({ hasText: "This page came from" }).getByRole("link").click();
      await other.waitForURL(({ host, hash }) => host !== home.clientAddress && hash === "#keys=a%2Fb");
      await other.getByRole("button", { name: "Log out" }).waitFor();
    });
  });
});
