/**
 * The curl examples of the documentation do what it says. They are run as they stand there, with a test's server in place of theirs, and print
 * what is shown in comments below them.
 */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { shellWord } from "../../../src/terminal/as-typed.ts";
import { withCluster } from "../../support/cluster.ts";
import { ending, ROOT, SECRET, startProgram } from "../../support/processes.ts";

const DOCS = ["develop/http-api", "operate/security", "operate/monitoring", "operate/troubleshooting"];
/** A command with the comments right below it, or one within a sentence. */
const EXAMPLE = /^ *(curl .*(?:\n(?! *(?:#|curl |```|$)).*)*)((?:\n *#.*)*)|`(curl [^`]+)`/gm;
const SKIP = spawnSync("curl", ["--version"]).status === 0 ? false : "curl is not installed";

const pem = (name: string): string => join(ROOT, "src", "grpc", "testdata", name);
const TLS = { cert: pem("server.pem"), key: pem("server-key.pem"), client_ca: pem("ca.pem") };

type Example = { readonly command: string; readonly shown: string };

function examplesOf(doc: string): readonly Example[] {
  const text = readFileSync(join(ROOT, "docs", `${doc}.md`), "utf8");
  return [...text.matchAll(EXAMPLE)].map(([, line, below = "", inline = ""]) => ({
    command: line ?? inline,
    shown: below.replace(/^ *# ?/gm, "").trim(),
  }));
}

/** Runs the example until it has printed what is shown, or ends. */
async function check({ command, shown }: Example, address: string): Promise<void> {
  const line = command
    .replace(/^curl/, "exec curl -sS --fail-with-body")
    .replace(/(localhost|HOST):8000/, address)
    .replace(/(?:synod-certs\/)?(\S+)\.(crt|key)\b/g, (_, stem, kind) =>
      shellWord(pem(`${stem.replace("user-alice", "client")}${kind === "key" ? "-key" : ""}.pem`)),
    );
  const pattern = new RegExp(`^${shown.replace(/[^\w\s]/g, "\\$&").replaceAll("\\.\\.\\.", ".*")}`);
  const child = startProgram("sh", ["-c", line]);
  const ended = ending(child);
  let printed = "";
  for await (const chunk of child.stdout) {
    printed += chunk;
    if (shown !== "" && pattern.test(printed)) {
      child.kill(); // a watch has no end
      return;
    }
  }
  assert.equal((await ended).status, 0, `${command}\n${printed}${await child.stderr.toArray()}`);
  assert.match(printed, pattern, command);
}

test("each curl example prints what the documentation shows", { skip: SKIP }, async () => {
  const examples = DOCS.flatMap(examplesOf);
  await withCluster({ size: 1 }, async (open) => {
    await withCluster({ size: 1, settings: TLS, observer: { secret: SECRET } }, async (closed) => {
      for (const example of examples) {
        const cluster = example.command.includes("https://") ? closed : open;
        await check(example, cluster.server(0).clientAddress);
      }
    });
  });
});
