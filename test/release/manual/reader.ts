/** Follows a page of the manual as its reader would: with its own text, in a clone. Only the ports differ. */
import { equal, ok } from "node:assert/strict";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { freePorts, ROOT, runProgram, spawnProgram } from "../../support/processes.ts";
import { Running } from "../../support/running.ts";
import { serverTimeouts } from "../../support/timeouts.ts";

/** The text below a heading of a page, up to the next heading. */
export function section(page: string, heading: string): string {
  const text = readFileSync(join(ROOT, page), "utf8").split(`# ${heading}\n`)[1];
  ok(text !== undefined, `${page} has the heading "${heading}"`);
  return text.split("\n## ")[0] ?? "";
}

/** The lines of each fenced block of one language. A block without a language shows a prompt or a trace. */
export function blocks(text: string, language: string): string[][] {
  const found = [...text.matchAll(/^```(\w*)\n(.*?)\n```$/gms)].flatMap(([, kind, lines = ""]) =>
    kind === language ? [lines.split("\n")] : [],
  );
  ok(found.length > 0, `a block of "${language}" is in:\n${text}`);
  return found;
}

/** What a text has typed at the prompt. */
export const typedIn = (text: string): string[] => text.match(/(?<=^synod> ).*/gm) ?? [];

/** The lines of a trace in a text, without what differs from run to run: numbers, how many servers are called, and how one fails. */
export function shapesOf(text: string): string[] {
  return (text.match(/^server \d: .*/gm) ?? []).map((line) =>
    line
      .replace(/servers?( \d)+/g, "server")
      .replace(/\d+/g, "N")
      .replace("ignores", "refuses")
      .replace("not ok", "ok"),
  );
}

/** A shell in an empty folder that has the clone's `bin` and package. Ports 8000 to 8004 and 9000 to 9004 become free ones. */
export async function shell(t: TestContext, timeouts: Readonly<Record<string, string>> = serverTimeouts(5)) {
  const [port = 0] = await freePorts(10);
  const cwd = mkdtempSync(join(tmpdir(), "synod-manual-"));
  symlinkSync(join(ROOT, "bin"), join(cwd, "bin"));
  mkdirSync(join(cwd, "node_modules"));
  symlinkSync(ROOT, join(cwd, "node_modules/synod"));
  const env = { HOME: cwd, PATH: `${join(cwd, "bin")}:${process.env["PATH"]}`, SYNOD_LOG_FORMAT: "pretty", ...timeouts };
  const ported = (text: string): string =>
    text.replace(/:([89])00(\d)/g, (_, first: string, last: string) => `:${port + (first === "9" ? 5 : 0) + Number(last)}`);
  // The scripts of npm build, and then run these.
  const words = (line: string): string[] => [
    "-c",
    `exec ${ported(line)
      .replace(/^npm start( --)?/, `bin/synod up --port ${port} --paxos-port ${port + 5}`)
      .replace(/^npm run sim --/, `node ${join(ROOT, "dist/simulator/main.js")}`)}`,
  ];
  const started: Running[] = [];
  t.after(async () => {
    await Promise.all(started.map((one) => one.status("SIGTERM")));
    rmSync(cwd, { recursive: true });
  });
  const start = (line: string): Running => {
    const running = new Running(spawnProgram("sh", words(line), { cwd, env }));
    started.push(running);
    return running;
  };
  const run = async (line: string, typed: readonly string[] = []): Promise<string> => {
    const { status, stdout, stderr } = await runProgram("sh", words(line), { cwd, env, input: `${typed.join("\n")}\n` });
    equal(status, 0, stdout + stderr);
    return stdout;
  };
  const up = async (line: string): Promise<Running> => {
    const running = start(line);
    await running.prints(/Running\./);
    return running;
  };
  const save = (name: string, lines: readonly string[]): void => writeFileSync(join(cwd, name), ported(lines.join("\n")));
  return { port, start, run, up, save };
}

/** Types lines at a prompt that reads from a pipe. */
export function type({ child }: Running, lines: readonly string[]): void {
  child.stdin.write(`${lines.join("\n")}\n`);
}
