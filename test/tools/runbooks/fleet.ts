/** Every lasting command, once for each way to connect, all running at the same time. */
import { match, notEqual } from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import type { TestContext } from "node:test";
import { COMMANDS } from "../../../src/tools/programs/shared-commands.ts";
import { ending, SYNOD_SCRIPT, SYNODCTL, spawnProgram } from "../../support/processes.ts";
import { Running } from "../../support/running.ts";
import { Hopeless, until, within } from "../../support/wait.ts";
import { LASTING, type Lasting, type News, type Started } from "./lasting.ts";
import type { Site } from "./site.ts";

/** A way to connect. */
export type Way = {
  readonly name: string;
  /** A command that `synodctl` lacks runs in `synod`. */
  readonly program: "synod" | "synodctl";
  readonly flags: readonly string[];
  readonly destinationFlags: readonly string[];
  /** `synod up` takes no flags to connect, so it runs only for a way with these variables. */
  readonly variablesOfUp?: Readonly<Record<string, string>>;
};

/** After a runbook a command shows fresh work, exits with a reason, or stays and says a reason. */
export type Outcome = "works" | { readonly exits: RegExp } | { readonly says: RegExp };
/** `name` is the command with its use, such as `elect --listen`. */
export type Expected = (name: string, way: string) => Outcome;

type Member = Started & { readonly name: string; readonly way: string; readonly closed: Promise<unknown>; readFrom: number };

const SHARED = Object.values(COMMANDS).flatMap((commands) => commands.map(({ name }) => name));

export class Fleet {
  private readonly site: Site;
  private members: Member[] = [];

  constructor(site: Site) {
    this.site = site;
  }

  /** Resolves when all of them work. */
  async start(ways: readonly Way[]): Promise<void> {
    for (const way of ways) {
      for (const lasting of LASTING.filter(({ command }) => command !== "up" || way.variablesOfUp !== undefined)) {
        await this.add(lasting, way);
      }
    }
    await this.expect(() => "works");
  }

  /** Follows a runbook as a subtest, and checks each command after it. A failure ends the whole test. */
  follow(t: TestContext, runbook: string, steps: () => Promise<unknown>, expected: Expected = () => "works"): Promise<void> {
    return this.site.cluster.step(t, runbook, async () => {
      for (const member of this.members) {
        member.readFrom = member.running.output.length;
      }
      await steps();
      await this.expect(expected);
    });
  }

  /** `synod up` gets the time to stop its server. */
  async [Symbol.asyncDispose](): Promise<void> {
    const end = ({ name, running }: Member): Promise<unknown> => running.status(name === "up" ? "SIGTERM" : "SIGKILL");
    await Promise.all(this.members.map(end));
  }

  private async add({ command, use, start }: Lasting, way: Way): Promise<void> {
    const { site } = this;
    const path = command.split(" ");
    const program = way.program === "synodctl" && SHARED.includes(path[0] ?? "") ? SYNODCTL : SYNOD_SCRIPT;
    const flags = command === "up" ? [] : [`--endpoints=${site.firstEndpoints}`, ...way.flags];
    const options = { cwd: site.folder, env: command === "up" ? { ...way.variablesOfUp } : {} };
    const started = await start({
      site,
      id: `command-${this.members.length}`,
      destinationFlags: way.destinationFlags,
      start: (...words) => new Running(spawnProgram(process.execPath, [program, ...path, ...words, ...flags], options)),
    });
    const name = use === undefined ? command : `${command} ${use}`;
    this.members.push({ ...started, name, way: way.name, closed: once(started.running.child, "close"), readFrom: 0 });
  }

  private async expect(expected: Expected): Promise<void> {
    const token = randomUUID();
    await this.site.db.put(`app/${token}`, token);
    const news = { token, revision: await this.site.db.revision() };
    const results = await Promise.allSettled(this.members.map((member) => check(member, expected(member.name, member.way), news)));
    const failures = this.members.flatMap(({ name, way, running, readFrom }, at) => {
      const result = results[at];
      return result?.status === "rejected" ? `${name}, by ${way}: ${result.reason}\n${running.output.slice(readFrom).slice(-1500)}` : [];
    });
    if (failures.length > 0) {
      throw new Error(failures.join("\n"));
    }
    this.members = this.members.filter(({ running }) => running.child.exitCode === null);
  }
}

async function check({ running, works, closed, readFrom }: Member, outcome: Outcome, news: News): Promise<void> {
  const said = (): string => running.output.slice(readFrom);
  if (outcome !== "works" && "exits" in outcome) {
    await within("its exit", closed);
    notEqual((await ending(running.child)).status, 0);
    return match(said(), outcome.exits);
  }
  await until(outcome === "works" ? "fresh work" : `${outcome.says}`, async () => {
    if (running.child.exitCode !== null) {
      throw new Hopeless(`it has exited with status ${running.child.exitCode}`);
    }
    const hasWorked = await works(news);
    return (outcome === "works" ? hasWorked : outcome.says.test(said())) || null;
  });
}
