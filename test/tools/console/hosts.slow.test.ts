// Only in a full run.
/**
 * The console with each server on a host of its own, in network namespaces. One page stays open while a server joins, the page's own
 * server dies and is removed, and another joins in its place.
 */
import { doesNotMatch, equal, match } from "node:assert/strict";
import type { Page } from "playwright-core";
import type { Cluster } from "../../support/cluster.ts";
import { CutNetwork } from "../../support/cut-network.ts";
import { networkTest } from "../../support/own-network.ts";
import { PATIENCE_MS } from "../../support/wait.ts";
import { LACKS_BROWSER, tokenOf, withConsole } from "./browser.ts";
import { goTo, handOverTo, rowOf, verdictAfter } from "./member-rows.ts";

const HOSTS = 5;
const LIMITS = { timeout: 300_000, skip: LACKS_BROWSER };
const FALSE_ADVICE = /no answer|not answer|network|reach|degraded|cut off|Start /;

await networkTest(import.meta.url, "a page outlives its server, on separate hosts", LIMITS, async () => {
  await withConsole({ size: HOSTS, founders: 3, machines: new CutNetwork(HOSTS) }, async ({ cluster, open }) => {
    const page = await open({ view: `token=${await tokenOf(cluster)}` });
    page.setDefaultTimeout(PATIENCE_MS);
    await verdictAfter(page, /^All is well\.$/);
    cluster.start(3);
    await page.getByText("4 of 4 servers answer.").waitFor();
    await cluster.awaitVoters([0, 1, 2, 3]);
    await loseOwnServer(page, cluster);
    await joinUnasked(page, cluster);

    await page.getByRole("status").filter({ hasText: "This page came from" }).getByRole("link").click();
    await page.waitForURL(({ host }) => host !== cluster.server(0).clientAddress);
    await goTo(page, "Cluster");
    await page.getByText("4 of 4 servers answer.").waitFor();
  });
});

/** The page goes on, also with the server that joined after it was loaded. */
async function loseOwnServer(page: Page, cluster: Cluster): Promise<void> {
  const { replicaId } = await cluster.statusOf(0);
  await cluster.server(0).kill();
  await verdictAfter(page, /^Server \d does not answer\. Clients notice nothing\.$/);
  await goTo(page, "Members");
  await rowOf(page, cluster.server(0)).waitFor();
  // A page that removes its own server moves to another one.
  await cluster.admin().changeMembers({ kind: "remove", replica: Number(replicaId) });
  await rowOf(page, cluster.server(0)).waitFor({ state: "detached" });
}

/** No server is left that could let the page call the new one. The page tells what the others know, also once that one coordinates. */
async function joinUnasked(page: Page, cluster: Cluster): Promise<void> {
  const joiner = cluster.server(4);
  cluster.start(4);
  await cluster.awaitVoters([1, 2, 3, 4]);
  await rowOf(page, joiner).getByText("votes", { exact: true }).or(rowOf(page, joiner).getByText("votes,")).waitFor();
  await checkAdvice(page);
  await handOverTo(page, joiner);
  equal(await cluster.awaitCoordinator(), joiner.index);
  await checkAdvice(page);

  await joiner.kill();
  await rowOf(page, joiner).getByText("no answer").waitFor();
  cluster.start(4);
  await cluster.awaitVoters([1, 2, 3, 4]);
}

async function checkAdvice(page: Page): Promise<void> {
  await page.locator("header .state", { hasText: "healthy" }).waitFor();
  doesNotMatch(await page.getByRole("table").innerText(), FALSE_ADVICE);
  await goTo(page, "Cluster");
  const verdict = await verdictAfter(page, /^Server \d cannot be asked from this page\./);
  match(verdict, /The other servers hear it/);
  doesNotMatch(verdict, FALSE_ADVICE);
  await goTo(page, "Members");
}
