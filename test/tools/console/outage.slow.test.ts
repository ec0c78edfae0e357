// Only in a full run.
/** What Cluster and Members say while a cluster of five has no quorum, and afterwards. */
import { deepEqual, doesNotMatch, equal, ok } from "node:assert/strict";
import { test } from "node:test";
import type { Page } from "playwright-core";
import { Trial } from "../../../src/api/gen/trial_pb.ts";
import { Up } from "../../support/up.ts";
import { PATIENCE_MS, pause, until } from "../../support/wait.ts";
import { LACKS_BROWSER, withPages } from "./browser.ts";
import { goTo, verdictAfter } from "./member-rows.ts";

const PUT = JSON.stringify({ key: btoa("outage"), value: btoa("v") });
/** A client that soon gives a write up, and rests before the next. So no server sees one long wait. */
const GIVES_UP_MS = 700;
const RESTS_MS = 1500;
const TRIES = 3;

function put(endpoint: string | undefined): Promise<boolean> {
  const asked = fetch(`http://${endpoint}/v3/kv/put`, { method: "POST", body: PUT, signal: AbortSignal.timeout(GIVES_UP_MS) });
  return asked.then(
    (response) => response.ok,
    () => false,
  );
}

/** The length of the longest pause that the strip of writes names, in seconds. */
async function secondsWithoutWrite(page: Page): Promise<number> {
  const names = page.locator(".gap text", { hasText: "no write seen for at least" });
  await names.first().waitFor();
  return Math.max(...(await names.allTextContents()).map((text) => Number(/([\d.]+) s\b/.exec(text)?.[1] ?? 0)));
}

/** The number of pauses that reach the strip's right edge, which is now. */
function countOngoing(page: Page): Promise<number> {
  return page.getByRole("img", { name: "Writes a second" }).evaluate((strip) => {
    const marks = [...strip.querySelectorAll(".gap rect")];
    return marks.filter((mark) => mark.getBoundingClientRect().right > strip.getBoundingClientRect().right - 1).length;
  });
}

test("a cluster without a quorum", { skip: LACKS_BROWSER }, async (t) => {
  const up = await Up.start(5);
  const fault = (kind: string, ...servers: number[]) => up.call(Trial.method.fault, { kind, servers }, [3, 4, 5]);
  try {
    await withPages(async (visit) => {
      const page = await visit(`http://${up.endpoints[0]}/#token=${up.token}`);
      page.setDefaultTimeout(PATIENCE_MS);
      const heal = async (): Promise<void> => {
        await fault("undo");
        await goTo(page, "Cluster");
        await verdictAfter(page, /^All is well\.$/);
      };

      await t.test("nobody breaks ties among five voters", async () => {
        await goTo(page, "Members");
        await page.getByText("Voters: 1, 2, 3, 4, 5.").waitFor();
        doesNotMatch(await page.getByRole("main").innerText(), /breaks ties/);
      });

      await until("a write at a server that is then killed", async () => (await put(up.endpoints[4])) || null);
      await fault("kill", 3, 4, 5);
      const killedAt = performance.now();
      for (let tries = 0; tries < TRIES; tries++) {
        equal(await put(up.endpoints[0]), false);
        await pause(RESTS_MS);
      }
      // The page counts in quarters of a second, and the first write came a moment after the kill.
      const secondsMin = (performance.now() - killedAt) / 1000 - RESTS_MS / 1000;
      await goTo(page, "Cluster");

      await t.test("an outage from before the view was opened is one pause, which goes on", async () => {
        ok((await secondsWithoutWrite(page)) >= secondsMin);
        equal(await countOngoing(page), 1);
      });

      await t.test("the writes of dead servers are named as missing, and are not drawn as 0", async () => {
        await page.getByText("Writes that went through servers 3, 4 and 5 may be missing.").waitFor();
        equal(await page.getByRole("img", { name: "Writes a second" }).locator(".line").getAttribute("d"), "");
      });

      await t.test("the pause ends with the outage, although nobody writes, and its length is a lower bound", async () => {
        await heal();
        await until("the pause to end", async () => ((await countOngoing(page)) === 0 ? true : null));
        ok((await secondsWithoutWrite(page)) >= ((TRIES - 1) * RESTS_MS) / 1000);
        await page.getByText("Writes that went through servers 3, 4 and 5 may be missing.").waitFor();
      });

      const testWrite = page.getByRole("button", { name: "Make a test write" });
      const failure = page.locator(".meanwhile .fire");
      const cutOff = Promise.withResolvers<void>();
      await page.route(/v3\/kv\/txn/, (route) => cutOff.promise.then(() => route.continue()));
      await testWrite.click();
      await Promise.all([1, 2, 3, 4].map((server) => fault("cut-off", server)));
      cutOff.resolve();
      await failure.waitFor();

      await t.test("a test write is not offered without a quorum", async () => {
        await verdictAfter(page, /^Writes and reads wait\./);
        equal(await testWrite.isDisabled(), true);
      });

      await t.test("the failure of a test write does not stay", async () => {
        await heal();
        await failure.waitFor({ state: "detached" });
      });

      await t.test("servers that are all cut off neither vote nor are silent, and no change is offered", async () => {
        await Promise.all([1, 2, 3, 4].map((server) => fault("cut-off", server)));
        doesNotMatch(await verdictAfter(page, /^Writes and reads wait\. All voters run, but too few hear each other\.$/), /disks/);
        await page.locator(".servers").getByText("no quorum").nth(4).waitFor();
        await goTo(page, "Members");
        await page.locator(".role").getByText("no quorum").nth(4).waitFor();
        doesNotMatch(await page.getByRole("table").innerText(), /votes|does not answer/);
        deepEqual(await page.getByRole("button", { name: /Hand over|Remove|Promote|Copy/ }).allInnerTexts(), []);
      });
    });
  } finally {
    await up.stop();
  }
});
