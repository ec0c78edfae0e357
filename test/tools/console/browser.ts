/**
 * The web console in a real browser, against real servers. One browser and one cluster serve a whole file: both are dear, so a file is one test
 * with a subtest for each matter. Everything that the page says on its console or fails with is a failure of the test that opened it.
 */
import { deepEqual, equal } from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { getuid } from "node:process";
import { type Browser, chromium, type Locator, type Page } from "playwright-core";
import { secretOf } from "../../../src/grpc/tls/secret.ts";
import { makeToken, TOKEN_MS } from "../../../src/main/http/token.ts";
import { type Cluster, type ClusterOptions, withCluster } from "../../support/cluster.ts";
import { SECRET } from "../../support/processes.ts";

const CHROMIUM = ["/usr/bin/chromium", "/usr/bin/chromium-browser", "/usr/bin/google-chrome"].find(existsSync);

/** For the options of a test: why it cannot run here; false where it can. */
export const LACKS_BROWSER = CHROMIUM === undefined && "no Chromium is installed: apt-get install chromium";

/** For a test that starts a browser of its own. */
export const LAUNCH = { executablePath: CHROMIUM ?? "", args: getuid?.() === 0 ? ["--no-sandbox"] : [] };

/** The token that follows the # in the address that `synod console` prints. */
export async function tokenOf(cluster: Cluster): Promise<string> {
  const { clusterId } = await cluster.statusOf(cluster.servers.find(({ running }) => running)?.index ?? 0);
  return makeToken(secretOf(Buffer.from(SECRET, "hex")), clusterId, Date.now() + TOKEN_MS);
}

const COMPLAINTS_SHOWN = 5;
/** For anything on a page. Three other test files may share two cores with the browser. */
const WAIT_MS_MAX = 120_000;
const WIDTH = 1280;
const HEIGHT = 900;
/** axe-core is a script for the page; its rules run inside. */
const AXE = readFileSync(createRequire(import.meta.url).resolve("axe-core/axe.min.js"), "utf8");

export type Look = {
  /** The server whose address is opened; 0 by default. */
  readonly server?: number;
  /** The view, as it stands in the address: `keys=app%2Flimits`. */
  readonly view?: string;
  readonly width?: number;
  readonly height?: number;
  readonly scheme?: "light" | "dark";
  /** Whether things may move by themselves; false by default, so that a test sees the same twice. */
  readonly moves?: boolean;
};

/** Opens the page in a profile of its own, and waits until the servers have answered. */
export type Open = (look?: Look) => Promise<Page>;
export type Console = { readonly cluster: Cluster; readonly open: Open };

/** Runs `body` with a browser and a cluster, and ends both whatever happens. */
export async function withConsole(options: ClusterOptions, body: (console: Console) => Promise<void>): Promise<void> {
  await withCluster(options, (cluster) =>
    withBrowser(
      (server) => cluster.server(server).clientAddress,
      (open) => body({ cluster, open }),
    ),
  );
}

/** Runs `body` with a browser for the servers at `addressOf`, and ends it. */
export function withBrowser(addressOf: (server: number) => string, body: (open: Open) => Promise<void>): Promise<void> {
  return withPages((visit) =>
    body(async (look = {}) => {
      const page = await visit(`http://${addressOf(look.server ?? 0)}/#${look.view ?? "cluster"}`, look);
      await page.locator("header .state, .login").waitFor();
      return page;
    }),
  );
}

/** Runs `body` with a browser for any page, and ends it. */
export async function withPages(body: (visit: (url: string, look?: Look) => Promise<Page>) => Promise<void>): Promise<void> {
  const browser = await chromium.launch(LAUNCH);
  const complaints: string[] = [];
  try {
    await body((url, look = {}) => open(browser, url, look, complaints));
  } finally {
    await browser.close();
  }
  deepEqual([...new Set(complaints)].slice(0, COMPLAINTS_SHOWN), []);
}

async function open(browser: Browser, url: string, look: Look, complaints: string[]): Promise<Page> {
  const { width = WIDTH, height = HEIGHT, scheme = "light", moves = false } = look;
  const context = await browser.newContext({
    viewport: { width, height },
    colorScheme: scheme,
    ignoreHTTPSErrors: true,
    reducedMotion: moves ? "no-preference" : "reduce",
  });
  context.setDefaultTimeout(WAIT_MS_MAX);
  const page = await context.newPage();
  page.on("pageerror", (error) => complaints.push(`${url}: ${error.stack}`));
  page.on("console", (message) => {
    // The browser tells of each call that fails. The page shows what matters of it. A server that has just started knows no members yet, and
    // so refuses their pages.
    if (message.type() === "error" && !/^Failed to load resource|blocked by CORS policy/.test(message.text())) {
      complaints.push(`${url}: ${message.text()}`);
    }
  });
  await page.goto(url);
  return page;
}

/** A quick typist needs this long for each key. */
const KEYSTROKE_MS = 80;

/** Types as a person does, key by key, so that the page draws and polls in between. */
export function typeInto(box: Locator, text: string): Promise<void> {
  return box.pressSequentially(text, { delay: KEYSTROKE_MS });
}

/** Nobody is shut out: axe-core finds nothing, and nothing has to be scrolled sideways. */
export async function checkLooks(page: Page): Promise<void> {
  await page.evaluate(AXE);
  const findings = await page.evaluate(async () => {
    const { axe } = globalThis as unknown as { readonly axe: { run(): Promise<{ readonly violations: readonly Finding[] }> } };
    const { violations } = await axe.run();
    return violations.map(({ id, nodes }) => `${id}: ${nodes.map(({ html }) => html.slice(0, 200)).join(" | ")}`);
  });
  deepEqual(findings, []);
  equal(await page.evaluate("document.documentElement.scrollWidth - document.documentElement.clientWidth"), 0, "scrolls sideways");
}

type Finding = { readonly id: string; readonly nodes: ReadonlyArray<{ readonly html: string }> };
