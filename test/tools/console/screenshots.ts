/**
 * Takes the pictures of the console for docs/images from a real cluster: `npm run screenshots`. They show what the machine did meanwhile, so it
 * should do nothing else. `npm run screenshots -- story` takes only the picture of the simulator's page.
 */
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import type { Locator, Page } from "playwright-core";
import { present } from "../../../src/base/assert.ts";
import { ROOT } from "../../support/processes.ts";
import { PATIENCE_MS, pause } from "../../support/wait.ts";
import { withConsole, withPages } from "./browser.ts";

const IMAGES = join(import.meta.dirname, "../../../docs/images");
/** Sharp on screens of today, and still small. */
const SCALE = 1.5;
const QUALITY = 60;
/** So that the strips have something to show. */
const BEFORE_MS = 30_000;
const AFTER_MS = 40_000;

/** Chromium writes WebP, which is a third of a PNG; playwright's own pictures cannot be that. */
async function take(page: Page, part: Locator, name: string): Promise<void> {
  const box = present(await part.boundingBox(), "it is on the page");
  const session = await page.context().newCDPSession(page);
  const clip = { ...box, scale: SCALE };
  const { data } = await session.send("Page.captureScreenshot", { format: "webp", quality: QUALITY, clip, captureBeyondViewport: true });
  writeFileSync(join(IMAGES, name), Buffer.from(data, "base64"));
}

await withPages(async (visit) => {
  const folder = mkdtempSync(join(tmpdir(), "synod-story-"));
  const file = join(folder, "duel.html");
  execFileSync(process.execPath, [join(ROOT, "dist/simulator/main.js"), "--story", "duel", "--html", file]);
  const page = await visit(pathToFileURL(file).href, { width: 1040 });
  await page.getByRole("button", { name: "Next note" }).click();
  await page.getByRole("button", { name: /n2 sends promise/ }).click();
  await page.addStyleTag({ content: ".run > .sentences ~ * { display: none } .run { padding-bottom: 16px }" });
  await take(page, page.locator("main"), "story.webp");
  rmSync(folder, { recursive: true });
});
if (process.argv[2] === "story") {
  process.exit();
}

await withConsole({ size: 5 }, async ({ cluster, open }) => {
  const page = await open({ height: 820 }); // first, because a browser's start would stall the writes
  cluster.load({ writers: 8, name: "shop", paceMs: 5 });
  await pause(BEFORE_MS);
  const index = await cluster.awaitCoordinator();
  await cluster.server(index).kill();
  await page.getByRole("heading", { name: /does not answer/ }).waitFor({ timeout: PATIENCE_MS });
  cluster.start(index);
  await page.getByRole("heading", { name: "All is well." }).waitFor({ timeout: PATIENCE_MS });
  await pause(AFTER_MS);

  await page.locator(".space-time svg").waitFor({ timeout: PATIENCE_MS });
  await page.keyboard.press("ArrowLeft"); // the answer
  await page.keyboard.press("ArrowLeft"); // the quorum
  await take(page, page.locator("body"), "console.webp");
  await page.getByRole("button", { name: /last election/ }).click();
  await page.keyboard.press("ArrowLeft");
  await take(page, page.locator(".follow"), "console-election.webp");
});
