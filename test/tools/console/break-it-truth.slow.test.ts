// Only in a full run.
/** Break it charges each outage to its cause, knows servers by their ids, and gives commands that work. */
import { deepEqual, doesNotMatch, equal, match, ok } from "node:assert/strict";
import type { ChildProcess } from "node:child_process";
import { dirname } from "node:path";
import { test } from "node:test";
import type { Page } from "playwright-core";
import { Admin } from "../../../src/api/gen/admin_pb.ts";
import { Trial } from "../../../src/api/gen/trial_pb.ts";
import { COSTS_MAX } from "../../../src/tools/up/trial/costs.ts";
import { ending, SECRET, spawnProgram, spawnSynod } from "../../support/processes.ts";
import { serverTimeouts } from "../../support/timeouts.ts";
import { Up } from "../../support/up.ts";
import { until } from "../../support/wait.ts";
import { click, command, costs, openAt, rowOf, says, withUp } from "./break-it-page.ts";
import { LACKS_BROWSER, withPages } from "./browser.ts";
import { goTo } from "./member-rows.ts";

const causesOf = async (up: Up): Promise<readonly string[]> =>
  (await up.call(Trial.method.progress, {})).costs.map(({ cause }) => cause.replace(", the coordinator", ""));

async function undo(page: Page, voters: number): Promise<void> {
  await click(page, "Undo everything");
  await says(page, new RegExp(`${voters} of ${voters} voters.* It goes on\\.`));
}

/** Runs the command of Members with the `addresses` of a removed server. The page offers those itself, a minute after the removal. */
async function addServer(page: Page, up: Up, addresses: string): Promise<ChildProcess> {
  await goTo(page, "Members");
  const line = await page.getByRole("region", { name: "Add a server" }).locator(".command code").innerText();
  await goTo(page, "Break it");
  const [, ...words] = line.replace(/--my-paxos \S+ --my-addr \S+/, addresses).split(" ");
  const child = spawnSynod(words, { cwd: up.folder, env: serverTimeouts(4) });
  child.stdout.resume();
  child.stderr.resume();
  return child;
}

test("Break it says what happened", { skip: LACKS_BROWSER }, async (t) => {
  await withUp(4, async (up, visit) => {
    const page = await openAt(visit, up, up.endpoints[0]);
    await says(page, "It goes on.");

    await t.test("on a phone, the refusal of a Kill is in sight", async () => {
      await page.setViewportSize({ width: 390, height: 600 });
      for (const id of [2, 3]) {
        await click(page, `Kill: server ${id}`);
        await rowOf(page, id).getByText("ended").waitFor();
      }
      // Somebody else is a moment faster.
      await page.route("**/Trial/Fault", async (route) => {
        await up.call(Trial.method.fault, { kind: "kill", servers: [4] });
        await route.continue();
      });
      await rowOf(page, 4).evaluate((row) => row.scrollIntoView());
      await click(page, "Kill: server 4");
      const box = await page.getByText("Your last click failed").boundingBox();
      ok(box !== null && box.y >= 0 && box.y + box.height <= 600, JSON.stringify(box));
      await page.unrouteAll();
    });

    await t.test("the last running server cannot be killed or paused", async () => {
      await rowOf(page, 4).getByText("ended").waitFor();
      deepEqual(await rowOf(page, 1).getByRole("button", { disabled: true }).allInnerTexts(), ["Kill", "Pause"]);
    });

    await t.test("the rest of an outage is not charged to the undo", async () => {
      await page.setViewportSize({ width: 1280, height: 900 });
      await says(page, "Writes wait until enough voters are back.");
      await undo(page, 4);
      match(await costs(page).first().innerText(), /^Undid everything.*Writes had stopped before, and resumed [\d.]+ m?s later\./s);
    });

    await t.test("the copied commands cause the same faults again, hold no credential, and signal no process", async () => {
      await page.context().grantPermissions(["clipboard-read", "clipboard-write"]);
      await click(page, "Copy commands");
      await says(page, "Copied");
      const script = String(await page.evaluate("navigator.clipboard.readText()"));
      doesNotMatch(script, /^kill /m);
      ok(!script.includes(up.token) && !script.includes(SECRET), script);
      const before = await causesOf(up);
      await ending(spawnProgram("sh", ["-c", script], { env: { PATH: `${dirname(process.execPath)}:${process.env["PATH"]}` } }));
      deepEqual(await causesOf(up), [...before, ...before]);
      await says(page, /4 of 4 voters.* It goes on\./);
    });

    await t.test("the list has all faults that are kept, and says that there were more", async () => {
      for (let i = 0; i < COSTS_MAX; i++) {
        await up.call(Trial.method.fault, { kind: i % 2 === 0 ? "slow-disk" : "restore-disk", servers: [2] });
      }
      await says(page, `Only the last ${COSTS_MAX} faults are kept.`);
      equal(await costs(page).count(), COSTS_MAX);
    });

    const { members } = await up.call(Admin.method.status, {});
    const fourth = members.find(({ replicaId }) => replicaId === 4n);
    const addresses = `--my-paxos ${fourth?.paxosAddress} --my-addr ${up.endpoints[3]}`;

    await t.test("a paused server that is removed ends, while nobody looks", async () => {
      await click(page, "Pause: server 4");
      await rowOf(page, 4).getByText("paused").waitFor();
      await goTo(page, "Members");
      await command(up, "member", "remove", "4");
      await until("its process to end", () => (up.pids.has(4) ? null : true));
    });

    await t.test("the end of a removed server is no fault", async () => {
      await until("synod up to report it", () => (up.output.includes("ended with status 78") ? true : null));
      equal((await causesOf(up))[0], "Paused server 4");
    });

    let joiner = await addServer(page, up, addresses);
    try {
      await t.test("a new server at its address is not taken for it", async () => {
        await rowOf(page, 5).getByText("did not start it").waitFor();
        await says(page, /4 of 4 voters.* It goes on\./);
        await click(page, "Kill: server 2");
        await undo(page, 4);
        deepEqual([...up.pids.keys()].sort(), [1, 2, 3]);
        equal((await causesOf(up))[0], "Undid everything");
      });

      await t.test("nor at the prompt", async () => {
        await command(up, "handover", "5");
        const from = up.output.length;
        up.type("STATUS\nKILL coordinator\nSERVERS");
        await until("the answers", () => (up.output.includes("not running\n", from) ? true : null));
        doesNotMatch(up.output.slice(from), /id 5 is server 4|server 4 is not running/);
        match(up.output.slice(from), /synod up did not start the server with id 5/);
        up.type("START 4");
        const [answer] = await until("its answer", () => /server 4 is running|when it started/.exec(up.output.slice(from)));
        equal(answer, "when it started");
      });

      await t.test("once that one is removed too, the page's command adds another", async () => {
        await command(up, "member", "remove", "5");
        await ending(joiner);
        await rowOf(page, 5).waitFor({ state: "detached" });
        joiner = await addServer(page, up, addresses);
        await rowOf(page, 6).getByText("votes").waitFor();
      });
    } finally {
      joiner.kill("SIGKILL");
      await ending(joiner);
    }
  });
});

test("with TLS, whose certificates curl would not trust, there are no commands to copy", { skip: LACKS_BROWSER }, async () => {
  const up = await Up.start(1, { SYNOD_SELF_SIGNED: "true" });
  try {
    await withPages(async (visit) => {
      const page = await visit(`https://${up.endpoints[0]}/#token=${up.token}`);
      await goTo(page, "Break it");
      await page.getByRole("button", { name: "Save history" }).waitFor();
      equal(await page.getByRole("button", { name: "Copy commands" }).count(), 0);
    });
  } finally {
    await up.stop();
  }
});
