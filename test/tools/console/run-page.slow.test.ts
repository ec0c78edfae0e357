// Only in a full run.
/** The pages of `npm run sim -- --html`, opened from their files in a real browser. No case depends on what a seed happens to hold. */
import { deepEqual, equal, match } from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import type { Page } from "playwright-core";
import { PageFile } from "../../../sim/cli/page-file.ts";
import { Recorder } from "../../../sim/narrate/recorder.ts";
import { ROOT } from "../../support/processes.ts";
import { PATIENCE_MS } from "../../support/wait.ts";
import { checkLooks, LACKS_BROWSER, type Look, withPages } from "./browser.ts";

const PHONE = 360;

/** Waits until the present sentence matches. */
function expectStep(page: Page, text: RegExp | string): Promise<void> {
  return page.locator("[aria-current]", { hasText: text }).waitFor({ timeout: PATIENCE_MS });
}

test("a run as a page", { skip: LACKS_BROWSER }, async (t) => {
  const folder = mkdtempSync(join(tmpdir(), "synod-page-"));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  const file = join(folder, "run.html");
  const sim = (status: number, ...words: readonly string[]): void => {
    const ran = spawnSync(process.execPath, [join(ROOT, "dist/simulator/main.js"), ...words, "--html", file], { cwd: folder });
    equal(ran.status, status, String(ran.stderr));
  };
  await withPages(async (visit) => {
    const open = async (look: Look = {}, hash = ""): Promise<Page> => {
      const page = await visit(pathToFileURL(file).href + hash, look);
      page.setDefaultTimeout(PATIENCE_MS);
      await page.locator(".space-time svg").waitFor();
      return page;
    };

    await t.test("a story goes forwards and backwards, by buttons, keys, the slider and the address", async () => {
      sim(0, "--story", "duel");
      const page = await open();
      await expectStep(page, "n1 coordinates, and proposes a write");
      await page.getByRole("button", { name: "Step ▸" }).click();
      await expectStep(page, 'c0 asks n1: put city = "Paris"');
      await page.keyboard.press("ArrowLeft");
      await expectStep(page, "n1 coordinates, and proposes a write");
      await page.keyboard.press("f");
      await expectStep(page, "fault begins: kill server=n1");
      await page.getByRole("button", { name: "Next election" }).click();
      await expectStep(page, /n3 coordinates \d/);
      match(await page.getByRole("list", { name: "Servers" }).ariaSnapshot(), /n1 down.*n2 runs.*n3 coordinates/s);
      equal(await page.locator(".faults").textContent(), "Faults now: kill server=n1");
      await checkLooks(page);
      const hash = `#${/step (\d+)/.exec((await page.locator(".timeline").textContent()) ?? "")?.[1]}`;
      await page.waitForURL((url) => url.hash === hash);
      await page.getByRole("slider").press("End");
      await expectStep(page, "The end.");
      await page.keyboard.press("Shift+E");
      await expectStep(page, /n3 coordinates \d/);
      deepEqual(await page.evaluate('performance.getEntriesByType("resource")'), [], "nothing is fetched");
      await expectStep(await open({}, hash), /n3 coordinates \d/);
    });

    await t.test("the other stories play, on a phone and in the dark", async () => {
      for (const [story, look] of [
        ["basics", { scheme: "dark" }],
        ["partition", { width: PHONE }],
      ] as const) {
        sim(0, "--story", story);
        const page = await open(look);
        await checkLooks(page);
        const slider = page.getByRole("slider");
        await slider.fill(String(Number(await slider.getAttribute("max")) - 1));
        await page.getByRole("button", { name: "Play" }).click();
        await expectStep(page, "The end.");
      }
    });

    await t.test("a planted bug opens at its violation", async () => {
      // Every run of several servers meets this bug with its first write.
      sim(1, "--mutant", "accepted-before-sync", "--servers", "3", "--faults", "none", "--no-shrink");
      const page = await open({ width: PHONE, scheme: "dark" });
      await expectStep(page, "Violation of invariant 14");
      await checkLooks(page);
      await page.getByRole("slider").press("Home");
      await expectStep(page, "is started");
      await page.getByRole("button", { name: "Violation", exact: true }).click();
      await expectStep(page, "Violation of invariant 14");
    });

    await t.test("keys stay text, and a long run says what is left out", async () => {
      const key = `</script><!--<img src=x onerror="document.title='run'">$&${"w".repeat(200)}`;
      const recorder = new Recorder({ stepsMax: 5 });
      recorder.started(0, 6, 1);
      for (let second = 1; second <= 20; second++) {
        recorder.asked(second * 1_000_000, 0, 6, key, { op: "get" });
      }
      new PageFile(file).write(recorder.finish({ title: key, paragraphs: [key], command: key, revision: "", isStory: false }, null));
      const page = await open({ width: PHONE });
      await page.getByRole("button", { name: "Step ▸" }).click();
      await expectStep(page, `c0 asks n7: get ${key}`);
      equal(await page.locator("img").count(), 0);
      match(
        (await page.locator("main").textContent()) ?? "",
        /The run has 21 steps, and this page 6\. It has all from 16\.000 to 20\.000 s.*15 left out/s,
      );
      await checkLooks(page);
    });
  });
});
