// Only in a full run.
/** The pictures and charts of the Cluster view follow real servers, and tell the past as it was. A second client writes. */
import { deepEqual, equal, match, ok } from "node:assert/strict";
import { test } from "node:test";
import type { Locator, Page } from "playwright-core";
import { present } from "../../../src/base/assert.ts";
import type { Cluster } from "../../support/cluster.ts";
import { TrustedChannel } from "../../support/grpc-call.ts";
import { PATIENCE_MS, until } from "../../support/wait.ts";
import { checkLooks, LACKS_BROWSER, tokenOf, withConsole } from "./browser.ts";

const PHONE = { width: 320, height: 640 };
const STEPS_MAX = 12;
/** The charts show two minutes. */
const BEYOND_CHART_MS = 130_000;

const button = (page: Page, name: string): Locator => page.getByRole("button", { name });
const sentence = (page: Page): Locator => page.locator(".told p");
const focused = (page: Page): Promise<string | null> => page.locator(":focus").textContent();

/** All sentences of the picture, as Back leads to its start and Step through it. Each click must move by one. */
async function story(page: Page): Promise<string> {
  for (let i = 0; i < STEPS_MAX; i++) {
    await button(page, "Back").click();
  }
  const told = [await sentence(page).innerText()];
  const count = Number(/^1\/(\d+) /.exec(told[0] ?? "")?.[1]);
  ok(count > 1, `Back leads to the first step, not to: ${told[0]}`);
  for (let step = 2; step <= count; step++) {
    await button(page, "Step").click();
    told.push(await sentence(page).innerText());
    match(told.at(-1) ?? "", new RegExp(`^${step}/${count} `));
  }
  return told.join("\n");
}

/**
 * Kills the coordinator, so that the very next round elects its successor. On a busy machine two servers may stand at once, and the last
 * election is then about their contest. In that case the server comes back, takes over, and is killed again.
 */
async function killCoordinator(cluster: Cluster, index: number): Promise<void> {
  const server = cluster.server(index);
  const round = async (): Promise<number> => Number.parseInt((await cluster.statusOf(await cluster.awaitCoordinator())).ballot, 10);
  await until("an election in one round", async () => {
    if (!server.running) {
      await server.start();
    }
    await cluster.awaitVoters(cluster.servers.map((one) => one.index));
    const channel = new TrustedChannel(server.paxosAddress);
    const { code, details } = await channel.elect(server.paxosAddress).finally(() => channel.close());
    equal(code, "OK", details);
    const before = await round();
    await server.kill();
    return (await round()) === before + 1 ? true : null;
  });
}

test("the newest write is followed", { skip: LACKS_BROWSER }, async (t) => {
  await withConsole({ size: 3 }, async ({ cluster, open }) => {
    const client = cluster.client();
    const page = await open({ view: `token=${await tokenOf(cluster)}` });
    page.setDefaultTimeout(PATIENCE_MS);
    /** Writes until the page draws another write than now. */
    const drawNext = async (write: () => Promise<unknown> = () => client.put("city", "Paris")): Promise<void> => {
      const shown = (): Promise<string> => page.locator(".space-time").innerHTML();
      const before = await shown();
      await until("the next write to be drawn", async () => {
        await write();
        return (await shown()) === before ? null : true;
      });
    };

    await t.test("a test write leaves the focus on its button", async () => {
      await page.locator(".space-time svg").waitFor();
      await button(page, "Make a test write").focus();
      await drawNext(() => page.keyboard.press("Enter"));
      equal(await focused(page), "Make a test write");
    });

    await t.test("with reduced motion each newer write is drawn, and the focus stays", async () => {
      await button(page, "Step").focus();
      await drawNext();
      await drawNext();
      equal(await focused(page), "Step ▸");
    });

    await t.test("Step and Back move by one, also where steps have the same time", async () => {
      match(await story(page), /2 of 3 have accepted: a quorum\./);
      await page.getByText("This write stays").waitFor();
    });

    await t.test("a phone shows Step and its sentence together", async () => {
      await page.setViewportSize(PHONE);
      const [step, told] = await Promise.all([button(page, "Step").boundingBox(), sentence(page).boundingBox()]);
      const height = present(told, "it is shown").y + present(told, "it is shown").height - present(step, "it is shown").y;
      ok(height > 0 && height < PHONE.height / 2, `they take ${height} px`);
      await checkLooks(page);
    });

    await t.test("without a server, no picture or rate is shown as that of now", async () => {
      await Promise.all(cluster.servers.map((server) => server.kill()));
      for (const part of [".follow", ".rates", ".lately"]) {
        await page.locator(part).getByText("This may be out of date").waitFor();
      }
      deepEqual(await page.locator(".rates b").allTextContents(), ["–", "–"]);
      await checkLooks(page);
    });
  });
});

test("an election is told as it was", { skip: LACKS_BROWSER }, async (t) => {
  await withConsole({ size: 5, settings: { remove_after_ms: 4000 } }, async ({ cluster, open }) => {
    const first = await cluster.awaitCoordinator();
    const { replicaId } = await cluster.statusOf(first);
    const rest = cluster.others(first).map(({ index }) => index);
    const home = rest[0] ?? 0;
    await cluster.load({ writers: 2, name: "vote", paceMs: 20, through: rest }).awaitAcknowledged(10);
    const page = await open({ server: home });
    page.setDefaultTimeout(PATIENCE_MS);

    await t.test("the chosen last election gives way to a new one", async () => {
      await page.locator(".space-time svg").first().waitFor();
      await button(page, "election").click();
      await killCoordinator(cluster, first);
      await page.locator(".space-time").getByText("not heard").first().waitFor();
    });

    await t.test("it keeps its five voters after one has lost its vote, and after that one is removed", async () => {
      await cluster.awaitVoters(rest);
      await cluster.admin().changeMembers({ kind: "remove", replica: Number(replicaId) });
      const later = await open({ server: home });
      await button(later, "election").click();
      await later.locator(".space-time").getByText("not heard").first().waitFor();
      const told = await story(later);
      match(told, /[34] of 5 have promised: a quorum\./);
      match(told, new RegExp(`no longer hears server ${replicaId}\\b`));
      await later.getByText(`Server ${replicaId} was removed or replaced`).waitFor();
      await later.context().close();
    });

    await t.test("its pause leaves the chart after two minutes", async () => {
      // The chart's time is that of the servers' answers. These say that the minutes have passed.
      await page.route(/Recording\/Observe/, async (route) => {
        const response = await route.fetch();
        const json = { newest: String(Math.floor((Date.now() + BEYOND_CHART_MS) / 250)) };
        await route.fulfill({ response, json });
      });
      await until("the marks to go", async () => ((await page.locator(".rates .gap").count()) === 0 ? true : null));
      await page.unrouteAll({ behavior: "ignoreErrors" });
    });
  });
});
