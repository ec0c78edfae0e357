/** The commands of the pages on backups and recovery, as the drills take them from the pages' text. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "../../support/processes.ts";

/** The pages that each drill follows. */
const PAGES = {
  archive: ["operate/continuous-backup", "reference/archive"],
  recovery: ["operate/backup", "operate/recovery", "reference/restore"],
  deploy: ["operate/deploy"],
  tenants: ["operate/tenants"],
} as const;

export type Page = keyof typeof PAGES;

/** The blocks that the drill of each page must run, each by words that only it has. */
export const DRILLED = {
  archive: {
    record: "age-keygen",
    check: "synod archive list",
    undo: "synod archive revert",
    restore: "synod archive extract",
    systemd: "systemctl",
  },
  recovery: {
    save: "$ synod backup",
    recover: "$ synod recover",
    learner: "--electable false",
    lag: "synod_revision",
    takeOver: "--from standby",
    removeLost: "for lost in",
    pipe: "gzip",
    everyMember: "synod snapshot restore",
    oneServer: "--to restored",
  },
  // test/release/deploy/production.slow.test.ts runs these.
  deploy: {
    account: "useradd",
    certificates: "synod certs --server",
    server: "cat > /etc/synod.conf",
    context: "synod context add",
    user: "synod user add",
    audit: "jq -c",
    alerts: "prometheus.yml",
    backups: "synod-backup.env",
    drill: "synod restore",
    look: "synod get",
  },
  // test/tools/runbooks/tenants.slow.test.ts runs these.
  tenants: { add: "red.yaml", use: "synod quota list", raise: "synod du", remove: "synod quota remove" },
} as const;

/** The other blocks, and why no drill runs them. */
export const EXCUSED: Readonly<Record<Page, Readonly<Record<string, string>>>> = {
  archive: { "TIMELINE/base/": "It shows the names of objects, and has no command." },
  recovery: {
    "--salvage": "It needs a damaged directory. test/tools/commands/salvage.slow.test.ts runs it.",
    "--config /etc/synod.conf": "It needs systemd. test/release/deploy/production.slow.test.ts runs it.",
  },
  deploy: { "--my-addr 10.0.0.1:8000": "The other drills start their servers with its first command." },
  tenants: {},
};

function textOf(page: keyof typeof PAGES): string {
  return PAGES[page].map((name) => readFileSync(join(ROOT, "docs", `${name}.md`), "utf8")).join("\n");
}

/** Every fenced block of a page that is not mere output, with each continued line joined to the one before it. */
export function blocksOf(page: keyof typeof PAGES): readonly string[] {
  return [...textOf(page).matchAll(/^ *```(\w*)\n(.*?)\n *```$/gms)].flatMap(([, kind, text = ""]) =>
    kind === "text" ? [] : text.replaceAll(/\\\n */g, ""),
  );
}

/** The one block of a page that has `words`. */
export function blockWith(page: keyof typeof PAGES, words: string): string {
  const [block, ...more] = blocksOf(page).filter((text) => text.includes(words));
  assert.ok(block !== undefined && more.length === 0, `exactly one block of ${page} has "${words}"`);
  return block;
}

/** Hands out the commands of one page, and notes which blocks were taken. */
export class Manual<P extends Page> {
  private readonly page: P;
  private readonly left: Map<string, string>;

  constructor(page: P) {
    this.page = page;
    this.left = new Map(Object.entries(DRILLED[page]));
  }

  block(name: keyof (typeof DRILLED)[P] & string): string {
    this.left.delete(name);
    return blockWith(this.page, String(DRILLED[this.page][name]));
  }

  /** A command that stands in a sentence. */
  inline(command: string): string {
    assert.ok(textOf(this.page).includes(`\`${command}\``), `${this.page} names \`${command}\``);
    return command;
  }

  assertAllTaken(): void {
    assert.deepEqual([...this.left.keys()], [], "blocks that the drill has not run");
  }
}

/** Puts a reader's own values in place of the page's. */
export function filled(text: string, values: Readonly<Record<string, string>>): string {
  return Object.entries(values).reduce((sofar, [shown, own]) => {
    assert.ok(sofar.includes(shown), `"${shown}" is in:\n${text}`);
    return sofar.replaceAll(shown, () => own);
  }, text);
}

/** Splits a block that shows `$ COMMAND` and its output. In the patterns, `...` stands for any text, and a number for any other. */
export function transcriptOf(block: string): { readonly command: string; readonly patterns: readonly RegExp[] } {
  const [first = "", ...lines] = block.split("\n");
  assert.match(first, /^\$ /);
  assert.ok(!lines.some((line) => line.startsWith("$ ")), "a transcript has one command");
  const patternOf = (line: string): RegExp =>
    new RegExp(
      line
        .replaceAll(/[.*+?^${}()|[\]\\]/g, "\\$&")
        .replaceAll(/ ?(\\\.){3}/g, ".*")
        .replaceAll(/\b\d[\da-f]*\b/g, "[\\da-f]+")
        .replaceAll(" ", "\\s+"),
    );
  return { command: first.slice(2), patterns: lines.map(patternOf) };
}

/** Moves the system's paths in a text of the manual into `folder`. */
export function localized(text: string, folder: string): string {
  return text.replaceAll(/(?<=^|[\s='])\/(etc|var)\//g, `${folder}/$1/`);
}
