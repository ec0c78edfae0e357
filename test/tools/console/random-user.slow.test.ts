// Only in a full run.
/**
 * A seeded user clicks and types at random, while keys change and servers die, return, leave and join, also on the
 * addresses of removed ones. He logs out and reloads amid long work. After each step the page agrees with the API, shows no internal
 * error, and has its focus on a control. The seed fixes the draws, but not what is on the page at that moment.
 */
import { deepEqual, doesNotMatch, equal, match, ok } from "node:assert/strict";
import { rmSync } from "node:fs";
import { test } from "node:test";
import type { Locator, Page } from "playwright-core";
import type { Member } from "../../../src/api/gen/admin_pb.ts";
import { membersOf } from "../../../src/api/operator/members.ts";
import { nextChance, nextInt, seedPrng } from "../../../src/base/prng.ts";
import { SEED } from "../../../src/base/testing/run-settings.ts";
import type { Client } from "../../../src/client/index.ts";
import type { Cluster } from "../../support/cluster.ts";
import { synod } from "../../support/processes.ts";
import { eachOf, until } from "../../support/wait.ts";
import { LACKS_BROWSER, tokenOf, typeInto, withConsole } from "./browser.ts";
import { agree, hold, LANES, numbered, says, TXN } from "./folder-page.ts";
import { button } from "./keys-page.ts";

const STEPS = 250;
const FOUNDERS = 3;
const SERVERS = 5;
/** Tall enough for all rows of the tree. */
const HEIGHT = 1600;
const AGREES_MS = 30_000;
/** A control may go between the choice and the click, as it does for a person. */
const CLICK_MS = 2000;
/** The folder of the long work. It takes eight transactions to bring it back. */
const [BULK, BULK_KEYS, TXN_KEYS] = ["~/", 1000, 128];
const NAMES = ["a", "app", "app/colour", "app/db/host", "app/db/port", "app/my key", "b/1", "b/2", "zebra", "<b>/Äpfel"];
const TEXTS = ["app", "a", "my k", "b/", "äp", "app/new", "x", "<i>", "1"];
const KEYS = [
  "Tab",
  "Tab",
  "Enter",
  "Enter",
  "Escape",
  "ArrowDown",
  "ArrowUp",
  "ArrowRight",
  "ArrowLeft",
  "End",
  "Backspace",
  "Control+Enter",
];
/** Members puts the focus on the outcome of a change, since the button for it is gone. */
const CONTROL = 'a[href], button, input, textarea, select, summary, [tabindex="0"], .outcome:not(:empty)';
/** Leaves out what would end the test's page. */
const CLICKABLE = 'a[href^="#"], button:not(.logout, .skip), input[type=checkbox], summary, .rows tr[aria-level]';
const INTERNAL =
  /undefined|\bNaN\b|\bnull\b|\[object |TypeError|Cannot read|no method|(?<!\.)\.\.(?!\.)|(?<![\d,.])1 (keys|servers|leases)/;

const prng = seedPrng(SEED);
const pick = <T>(items: readonly T[]): T | undefined => items[nextInt(prng, 0, Math.max(1, items.length))];

class World {
  readonly page: Page;
  readonly cluster: Cluster;
  readonly other: Client;
  /** The server that the page came from. */
  home: string;
  /** The server that is killed, and will return. */
  down: number | undefined;
  /** How often each comparison had something to compare, and how often each rare step was taken. */
  readonly seen = { tree: 0, search: 0, value: 0, members: 0, joins: 0, kills: 0, removals: 0, reuses: 0, logouts: 0, reloads: 0 };
  /** The id that each client address had first. */
  readonly firstIds = new Map<string, bigint>();

  constructor(page: Page, cluster: Cluster) {
    this.page = page;
    this.home = new URL(page.url()).host;
    this.cluster = cluster;
    this.other = cluster.client();
  }

  /** The members, as the coordinator has them. */
  roster(): Promise<readonly Member[]> {
    return until("a coordinator", async () => {
      const statuses = await Promise.all(this.cluster.servers.filter(({ running }) => running).map((server) => server.status()));
      const view = statuses.find((status) => status?.role === "coordinator" && status.blocked === "");
      return view ? membersOf(view) : null;
    });
  }

  /** Their client addresses. */
  async members(): Promise<string[]> {
    return (await this.roster()).map(({ clientAddress }) => clientAddress);
  }

  /** The controls that a person can reach: while a dialog is open, only its own. */
  async controls(selector: string): Promise<Locator[]> {
    const dialog = this.page.locator("dialog[open]");
    const scope = (await dialog.count()) > 0 ? dialog : this.page.locator(nextChance(prng, 0.85) ? "main" : "header");
    return scope.locator(selector).and(this.page.locator(":not(:disabled)")).filter({ visible: true }).all();
  }

  /** A removal must leave a quorum that outlives the next kill. */
  async isHarmless(control: Locator): Promise<boolean> {
    const text = (await control.textContent({ timeout: CLICK_MS }).catch(() => "")) ?? "";
    return !/^Remove \w/.test(text) || (this.down === undefined && (await this.members()).length > FOUNDERS);
  }
}

const ACTIONS: ReadonlyArray<readonly [weight: number, act: (world: World) => Promise<string>]> = [
  [
    40,
    async (world) => {
      const control = pick(await world.controls(CLICKABLE));
      if (control === undefined || !(await world.isHarmless(control))) {
        return "no click";
      }
      const text = await control.textContent({ timeout: CLICK_MS }).catch(() => "");
      const clickCount = nextChance(prng, 0.1) ? 2 : 1;
      await control.click({ timeout: CLICK_MS, clickCount }).catch(() => {});
      if (clickCount === 2) {
        await tabToControl(world.page); // the second click may have hit plain text
      }
      return `${clickCount === 2 ? "double click" : "click"} ${text}`;
    },
  ],
  [
    8,
    async (world) => {
      const [box, text = ""] = [pick(await world.controls("textarea, input[type=text], input[type=search]")), pick(TEXTS)];
      await (box && typeInto(box, text));
      return `type ${box && text}`;
    },
  ],
  [
    5,
    async (world) => {
      const [box] = await world.controls("input[type=search]");
      await box?.clear();
      return "clear the search";
    },
  ],
  [
    17,
    async (world) => {
      const key = pick(KEYS) ?? "";
      const focused = world.page.locator(":focus");
      const isSkipping = (await world.page.locator(".skip:focus").count()) > 0;
      if (await world.isHarmless(focused)) {
        await world.page.keyboard.press(key);
      }
      if (key === "Tab" || isSkipping) {
        await tabToControl(world.page); // behind the last control comes the browser's own bar, and a skip leads to the content
      }
      return `press ${key}`;
    },
  ],
  [
    8,
    async ({ page }) => {
      const view = pick(["keys", `keys=${encodeURIComponent(pick(NAMES) ?? "")}`, `keys=${pick(["app", "b"])}%2F`, "members", "cluster"]);
      await page.evaluate(`location.hash = "#${view}"`);
      return `go to ${view}`;
    },
  ],
  [
    18,
    async ({ other }) => {
      const [key = "", kind] = [pick(NAMES), pick(["put", "put", "put", "delete", "delete below"])];
      await (kind === "put"
        ? other.put(key, `${nextInt(prng, 0, 1000)}`)
        : kind === "delete"
          ? other.delete(key)
          : other.deleteRange({ prefix: key }));
      return `${kind} ${key}`;
    },
  ],
  [5, changeMembers],
  [2, interruptWork],
];

/** For where the user, and not the page, has taken the focus from the controls. */
async function tabToControl(page: Page): Promise<void> {
  for (let presses = 0; presses < 2 && (await page.locator(CONTROL).and(page.locator(":focus")).count()) === 0; presses++) {
    await page.keyboard.press("Tab");
  }
}

/** The other servers soon refuse the page of a removed one. If the page has removed it, it moves; else the user does as it says. */
async function leaveRemovedHome(world: World): Promise<void> {
  const { page, home } = world;
  await page.locator(".outcome", { hasText: "Asking the servers" }).waitFor({ state: "detached" });
  if ((await world.members()).includes(home)) {
    return;
  }
  world.home = await until("another address", async () => {
    const { host } = new URL(page.url());
    if (host !== home) {
      return host;
    }
    await page.keyboard.press("Escape");
    await page.locator(".new-home a").click({ timeout: CLICK_MS });
    return null;
  });
  await page.getByRole("link", { name: "Keys", exact: true }).click();
}

async function changeMembers(world: World): Promise<string> {
  const { cluster, down, seen } = world;
  const members = await world.members();
  if (down !== undefined) {
    cluster.start(down);
    await cluster.awaitStatus(down, "a coordinator", ({ coordinator }) => coordinator !== "");
    world.down = undefined;
    return `start ${down}`;
  }
  const running = cluster.servers.filter((server) => members.includes(server.clientAddress));
  const [outsider] = cluster.servers.filter((server) => !running.includes(server));
  const kind = (["joins", "removals", "kills"] as const).reduce((rarest, one) => (seen[one] < seen[rarest] ? one : rarest));
  if (kind !== "kills" && outsider !== undefined && (kind === "joins" || members.length === FOUNDERS)) {
    // The first outsider is a removed server if there is one.
    await outsider.kill();
    rmSync(outsider.dataDir, { recursive: true, force: true });
    outsider.start(
      {},
      running.map(({ paxosAddress }) => paxosAddress),
    );
    await until("the join", async () => (await world.members()).includes(outsider.clientAddress) || null);
    await cluster.awaitStatus(outsider.index, "a coordinator", ({ coordinator }) => coordinator !== "");
    seen.joins++;
    return `join ${outsider.index}`;
  }
  if (kind !== "kills") {
    const leaver = pick(await world.roster());
    const endpoints = running.map(({ clientAddress }) => clientAddress).join();
    await until("the removal", async () => {
      await synod(["member", "remove", `${leaver?.replicaId}`, "--endpoints", endpoints]);
      return !(await world.members()).includes(leaver?.clientAddress ?? "") || null;
    });
    seen.removals++;
    return `remove ${leaver?.clientAddress}`;
  }
  await until(
    "three voters",
    async () => (await cluster.statusOf(await cluster.awaitCoordinator(running))).voters.length >= FOUNDERS || null,
  );
  world.down = pick(running)?.index ?? 0;
  await cluster.server(world.down).kill();
  seen.kills++;
  return `kill ${world.down}`;
}

/** Logs out or reloads while a folder is deleted or brought back. Then the work has ended, or the page says so and leads to its end. */
async function interruptWork(world: World): Promise<string> {
  const { page, other, seen } = world;
  const isDeleting = nextChance(prng, 0.25);
  const passed = isDeleting ? 0 : nextInt(prng, 0, 6);
  const isHomeUp = world.down === undefined || world.cluster.server(world.down).clientAddress !== world.home;
  const way = isHomeUp && seen.reloads <= seen.logouts ? "reloads" : "logouts";
  const count = async (): Promise<number> => (await other.list({ prefix: BULK }).toArray()).length;
  await eachOf(numbered(BULK, BULK_KEYS), TXN_KEYS, async (key) => void (await other.put(key, "v")));
  await (isDeleting || other.deleteRange({ prefix: BULK }));
  await page.keyboard.press("Escape");
  await page.evaluate(`location.hash = "#keys=${encodeURIComponent(BULK)}"`);
  const held = await hold(page, passed, isDeleting ? 1 : LANES);
  await agree(page, isDeleting ? "Delete folder …" : "Bring back …", isDeleting ? "Delete 1,000 keys" : "Bring back 1,000 keys");
  const routes = await held();
  let isCutOff = true; // on a busy machine the page repeats them meanwhile
  await page.route(TXN, (route) => (isCutOff ? route.abort() : route.continue()));
  // The held transactions arrive, or are lost. The page gets no answer to them.
  const arrived = routes.filter(() => nextChance(prng, 0.5));
  await Promise.all(arrived.map((route) => route.fetch()));
  await (way === "reloads" ? page.reload() : logOutAndIn(world));
  isCutOff = false;
  await Promise.all(routes.map((route) => route.abort().catch(() => {})));
  const note = await page.locator(".unfinished p", { hasText: BULK }).innerText();
  const stored = await count();
  await page.unroute(TXN);
  await page.locator(".unfinished").getByRole("link", { name: BULK }).click();
  if (isDeleting) {
    match(note, /^Deleting 1,000 keys of .* was not confirmed/);
    equal(stored, arrived.length > 0 ? 0 : BULK_KEYS);
    await page.locator(".unfinished .banner", { hasText: BULK }).getByRole("button").click();
  } else {
    ok(Number(/stopped after at least (\d+) of 1,000 keys/.exec(note)?.[1]) <= stored, `${note}, with ${stored} keys stored`);
    ok(stored <= (passed + arrived.length) * TXN_KEYS, `the writing went on, to ${stored} keys`);
    const missing = `${(BULK_KEYS - stored).toLocaleString("en")} keys`;
    await (stored === BULK_KEYS ? agreeToNothing(page) : agree(page, "Go on …", `Bring back ${missing}`));
    await (stored === BULK_KEYS || says(page, `Brought back ${missing}.`));
    equal(await count(), BULK_KEYS);
  }
  await page.locator(".unfinished p", { hasText: BULK }).waitFor({ state: "detached" });
  // The comparisons need a tree that fits the page, so the folder must not come back.
  await other.deleteRange({ prefix: BULK });
  const revision = await other.put("zebra", "z");
  equal((await synod(["compaction", `${revision}`, "--endpoints", (await world.members()).join()])).status, 0);
  await page.getByRole("link", { name: "Keys", exact: true }).click();
  seen[way]++;
  return `${way} amid ${isDeleting ? "a deletion" : "a restore"}, after ${passed} + ${arrived.length} transactions`;
}

async function agreeToNothing(page: Page): Promise<void> {
  await button(page, "Go on …").click();
  await says(page, "Nothing to bring back.");
  await button(page, "Cancel").click();
}

async function logOutAndIn({ page, cluster }: World): Promise<void> {
  const [discard, loggedOut] = [button(page, "Discard and log out"), page.getByText(/^You are logged out/)];
  await button(page, /^Log out/).click();
  await discard.or(loggedOut).first().waitFor();
  await ((await discard.isVisible()) && discard.click());
  await loggedOut.waitFor();
  equal(await page.locator(".unfinished p").count(), 0);
  await page.evaluate(`location.hash = "#token=${await tokenOf(cluster)}"`);
}

/** All that the checks need, read at one moment. */
const SNAPSHOT = `(() => {
  const all = (selector) => [...document.querySelectorAll(selector)];
  const rows = all(".rows tr[aria-level]").filter((row) => !row.querySelector(".gone"));
  const nameOf = (row) => row.querySelector(".label")?.title;
  return {
    text: document.body.innerText,
    focus: document.activeElement.matches(${JSON.stringify(CONTROL)}) ? "a control" : document.activeElement.outerHTML.slice(0, 100),
    search: document.querySelector(".finder input[type=search]")?.value,
    withDeleted: document.querySelector(".finder input[type=checkbox]")?.checked,
    open: rows.filter((row) => row.ariaExpanded === "true").map(nameOf),
    folders: rows.filter((row) => row.ariaExpanded !== null).map(nameOf),
    keys: rows.filter((row) => row.ariaExpanded === null).map((row) => nameOf(row) + " at " + row.cells[1].textContent.replaceAll(",", "")),
    path: document.querySelector("h2.path")?.textContent,
    value: document.querySelector('.pane [aria-pressed=true]')?.textContent === "Text" ? document.querySelector("pre.value").textContent : undefined,
    members: /^(Members|Cluster)$/.test(document.querySelector("nav [aria-current]").textContent)
      ? all("main tbody .server").map((one) => one.querySelector(".strong").textContent + " " + one.querySelector("small").textContent)
      : undefined,
  };
})()`;

type Snapshot = Record<"text" | "focus", string> &
  Record<"open" | "folders" | "keys", string[]> & {
    search?: string;
    withDeleted?: boolean;
    path?: string;
    value?: string;
    members?: string[];
  };

const foldersOf = (key: string): string[] => [...key.matchAll(/\//g)].map(({ index }) => key.slice(0, index + 1));

async function compare(world: World): Promise<void> {
  const { page, other, seen } = world;
  const { search, open, folders, keys, withDeleted, path, value, members }: Snapshot = await page.evaluate(SNAPSHOT);
  const stored = await other.list().toArray();
  if (search !== undefined) {
    const isShown = (key: string) =>
      search === "" ? foldersOf(key).every((folder) => open.includes(folder)) : key.toLowerCase().includes(search.toLowerCase());
    deepEqual(
      keys,
      stored.filter(({ key }) => isShown(key)).map(({ key, revision }) => `${key} at ${revision}`),
    );
    if (search === "" && !withDeleted) {
      deepEqual(
        folders,
        [...new Set(stored.flatMap(({ key }) => foldersOf(key)))].filter((folder) => isShown(folder.slice(0, -1))),
      );
    }
    seen[search === "" ? "tree" : "search"] += Number(keys.length > 0);
  }
  if (value !== undefined) {
    equal(value.replace("The value is empty.", ""), stored.find(({ key }) => key === path)?.value, `the value of ${path}`);
    seen.value++;
  }
  if (members !== undefined) {
    const roster = await world.roster();
    deepEqual(members.toSorted(), roster.map(({ replicaId, clientAddress }) => `Server ${replicaId} ${clientAddress}`).sort());
    seen.reuses += Number(roster.some(({ replicaId, clientAddress }) => replicaId !== (world.firstIds.get(clientAddress) ?? replicaId)));
    seen.members++;
  }
}

test(`a random user takes ${STEPS} steps`, { skip: LACKS_BROWSER }, (t) =>
  withConsole({ size: SERVERS, founders: FOUNDERS }, async ({ cluster, open }) => {
    const world = new World(await open({ view: `token=${await tokenOf(cluster)}`, height: HEIGHT }), cluster);
    const { page, seen } = world;
    await page.getByRole("link", { name: "Keys", exact: true }).click();
    page.on("dialog", (question) => void question.accept());
    const weighted = ACTIONS.flatMap(([weight, act]) => Array<typeof act>(weight).fill(act));
    const steps: string[] = [];
    try {
      // Goes on until each comparison has been made, so that none can pass for want of a case.
      while (steps.length < STEPS || Object.values(seen).includes(0)) {
        ok(steps.length < 4 * STEPS, `something never happened: ${JSON.stringify(seen)}`);
        for (const server of cluster.servers) {
          server.mayEnd(true); // the user may remove it
        }
        for (const { replicaId, clientAddress } of await world.roster()) {
          world.firstIds.getOrInsert(clientAddress, replicaId);
        }
        steps.push((await pick(weighted)?.(world)) ?? "");
        await leaveRemovedHome(world);
        await until("the page to agree with the API", () => compare(world), AGREES_MS);
        const { text, focus }: Snapshot = await page.evaluate(SNAPSHOT);
        doesNotMatch(text, INTERNAL);
        equal(focus, "a control");
      }
    } catch (error) {
      t.diagnostic(`The page says: ${await page.locator("body").innerText().catch(String)}`);
      throw new Error(`seed ${SEED}, step ${steps.length}, after: ${steps.slice(-12).join(" | ")}`, { cause: error });
    }
    const members = await world.members();
    const ended = cluster.servers.filter(
      ({ index, running, clientAddress }) => members.includes(clientAddress) && !running && index !== world.down,
    );
    equal(ended.length, 0, "members that ended by themselves");
    t.diagnostic(JSON.stringify(seen));
  }),
);
