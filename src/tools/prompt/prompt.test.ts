/** Tests the prompt over plain streams with a scripted store, and the history file: its order, its permissions and its failures. */
import assert from "node:assert/strict";
import { chmodSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { PassThrough } from "node:stream";
import { test } from "node:test";
import { temporaryFolder } from "../../base/testing/temporary-folder.ts";
import { HISTORY_MAX, historyPath, loadHistory, saveHistory } from "./history.ts";
import { Interpreter, type ReplCommand } from "./interpreter.ts";
import { Prompt } from "./prompt.ts";
import { openStore } from "./store.ts";

type Gate = { readonly command: ReplCommand; readonly open: () => void };

/** A command that answers only when told to. */
function gate(name: string): Gate {
  const { promise: opened, resolve: open } = Promise.withResolvers<void>();
  const run = async (): Promise<string> => {
    await opened;
    return `${name} is done`;
  };
  return { command: { name, usage: name, summary: "", wordsMin: 0, wordsMax: 0, run }, open };
}

function promptOver(more: readonly ReplCommand[]) {
  const input = new PassThrough();
  const output = new PassThrough({ encoding: "utf8" });
  const interpreter = new Interpreter(openStore({ endpoints: ["127.0.0.1:1"] }), more);
  const prompt = new Prompt(interpreter, { prompt: "> ", history: join(temporaryFolder(), "h"), input, output });
  return { input, interpreter, prompt, said: () => String(output.read() ?? "") };
}

test("one line at a time: a line typed while another runs waits for it", async () => {
  const slow = gate("SLOW");
  const fast = gate("FAST");
  fast.open();
  const { input, prompt, said } = promptOver([slow.command, fast.command]);
  input.write("slow\nfast\nnonsense\nexit\nfast\n");
  await new Promise((resolve) => setImmediate(resolve));
  assert.equal(said(), "> ");
  slow.open();
  await prompt.done;
  const text = said();
  assert.ok(text.startsWith("SLOW is done\nFAST is done\nInvalid command.\nCommands: GET key, "), text);
  assert.equal(text.match(/FAST is done/g)?.length, 1, "nothing runs after EXIT");
});

test("a failure of the prompt itself closes it, and reaches its caller", async (t) => {
  const { input, interpreter, prompt } = promptOver([]);
  const run = t.mock.method(interpreter, "run", () => Promise.reject(new Error("broken")));
  input.write("help\nhelp\n");
  await assert.rejects(prompt.done, /broken/);
  assert.equal(run.mock.callCount(), 1);
  assert.ok(input.isPaused());
});

test("notices appear above the prompt's line; closing from outside ends the prompt", async () => {
  const { prompt, said } = promptOver([]);
  prompt.announce("server 3 has ended");
  assert.match(said(), /server 3 has ended\n.*> /s);
  prompt.close();
  await prompt.done;
  prompt.announce("stopped");
  assert.match(said(), /stopped\n$/);
});

test("a notice is not overwritten by a typed line that takes several rows", async () => {
  const input = new PassThrough();
  const output = Object.assign(new PassThrough({ encoding: "utf8" }), { isTTY: true, columns: 10 });
  const interpreter = new Interpreter(openStore({ endpoints: ["127.0.0.1:1"] }));
  const prompt = new Prompt(interpreter, { prompt: "> ", history: join(temporaryFolder(), "h"), input, output });
  input.write("x".repeat(25));
  await new Promise((resolve) => setImmediate(resolve));
  output.read();
  prompt.announce("news");
  const said = String(output.read());
  prompt.close();
  assert.ok(said.startsWith("\x1b[2A") && said.includes("news\n\n\n"), JSON.stringify(said));
});

test("the history is kept in order, bounded, and readable only by its owner", () => {
  const path = join(temporaryFolder(), "history");
  assert.deepEqual(loadHistory(path), []);
  saveHistory(path, ["newest", "older", "oldest"]);
  assert.equal(readFileSync(path, "utf8"), "oldest\nolder\nnewest\n");
  assert.deepEqual(loadHistory(path), ["newest", "older", "oldest"]);
  assert.equal(statSync(path).mode & 0o777, 0o600);
  writeFileSync(path, Array.from({ length: HISTORY_MAX + 5 }, (_, i) => `line ${i}\n`).join(""));
  assert.equal(loadHistory(path).length, HISTORY_MAX);
  assert.equal(loadHistory(path)[0], `line ${HISTORY_MAX + 4}`);
});

test("a history that cannot be read or written is not an error", () => {
  const home = temporaryFolder();
  chmodSync(home, 0o500);
  saveHistory(join(home, "no", "such", "folder"), ["x"]);
  saveHistory(home, ["x"]);
  assert.deepEqual(loadHistory(home), []);
  assert.equal(historyPath({ SYNOD_HISTORY: "/h" }), "/h");
  assert.match(historyPath({}), /\.synod_history$/);
});

test("the lines before the end of the input all run", async () => {
  const slow = gate("SLOW");
  const { input, prompt, said } = promptOver([slow.command]);
  input.on("end", slow.open).end("slow\n".repeat(50));
  await prompt.done;
  assert.equal(said().match(/SLOW is done/g)?.length, 50);
});
