/** Stands in for systemd, which a test cannot start: it runs the commands of an installed unit with the unit's variables, and no sandbox. */
import { mkdirSync, readFileSync } from "node:fs";
import type { Host } from "../../support/host.ts";
import type { RunResult } from "../../support/processes.ts";
import type { Running } from "../../support/running.ts";
import { localized } from "./pages.ts";

export class Unit {
  private readonly host: Host;
  private readonly text: string;

  constructor(host: Host, name: string) {
    this.host = host;
    this.text = readFileSync(host.path(`etc/systemd/system/${name}.service`), "utf8").replaceAll("\\\n", " ");
  }

  start(): Running {
    return this.host.start(this.commands("ExecStart"), this.variables());
  }

  /** Runs a unit of the type `oneshot`. */
  async runOnce(): Promise<RunResult> {
    const result = await this.host.attempt(`${this.commands("ExecStart")}\n${this.commands("ExecStartPost")}`, this.variables());
    const SERVICE_RESULT = result.status === 0 ? "success" : "exit-code";
    await this.host.run(this.commands("ExecStopPost"), { ...this.variables(), SERVICE_RESULT });
    return result;
  }

  private values(key: string): readonly string[] {
    return this.text.match(new RegExp(`(?<=^${key}=).*`, "gm")) ?? [];
  }

  /** For these units, bash reads quotes and variables as systemd does. */
  private commands(key: string): string {
    return this.values(key).join("\n").replaceAll("$$", "$").replaceAll("%%", "%");
  }

  private variables(): Record<string, string> {
    const files = this.values("EnvironmentFile").map((path) => readFileSync(localized(path, this.host.folder), "utf8"));
    const lines = [
      ...this.values("Environment").map((line) => localized(line, this.host.folder)),
      ...files.flatMap((file) => file.split("\n")),
    ];
    const STATE_DIRECTORY = this.host.path(`var/lib/${this.values("StateDirectory")[0]}`);
    mkdirSync(STATE_DIRECTORY, { recursive: true });
    return { ...Object.fromEntries(lines.filter((line) => line !== "").map((line) => line.split(/=(.*)/))), STATE_DIRECTORY };
  }
}
