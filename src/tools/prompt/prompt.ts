/**
 * The prompt on a terminal: line editing, history, completion; one command at a time. Ctrl-C ends a running command, empties
 * a line, or leaves. It must never run two lines at once.
 */
import { clearScreenDown, createInterface, cursorTo, type Interface, moveCursor } from "node:readline";
import { renderError } from "../../terminal/errors.ts";
import { bytesFor } from "../../terminal/output/print.ts";
import { HISTORY_MAX, historyPath, loadHistory, saveHistory } from "./history.ts";
import { type Interpreter, InvalidCommand } from "./interpreter.ts";

export type PromptOptions = {
  readonly prompt: string;
  /** Path of the history file. */
  readonly history: string;
  readonly input: NodeJS.ReadableStream;
  readonly output: NodeJS.WritableStream & { readonly isTTY?: boolean };
};

/** A prompt on a terminal. `done` resolves when the user has left, and rejects if the prompt itself fails. */
export class Prompt {
  private readonly ending = Promise.withResolvers<void>();
  readonly done = this.ending.promise;
  private readonly interpreter: Interpreter;
  private readonly options: PromptOptions;
  private readonly readline: Interface;
  private readonly waiting: string[] = [];
  private lines: string[];
  private running: AbortController | undefined;
  private isClosed = false;

  constructor(
    interpreter: Interpreter,
    options: PromptOptions = { prompt: "synod> ", history: historyPath(process.env), input: process.stdin, output: process.stdout },
  ) {
    this.interpreter = interpreter;
    this.options = options;
    interpreter.announce = (line) => this.announce(line);
    this.lines = loadHistory(options.history);
    this.readline = createInterface({
      input: options.input,
      output: options.output,
      prompt: options.prompt,
      history: [...this.lines],
      historySize: HISTORY_MAX,
      removeHistoryDuplicates: true,
      completer: (line: string) => interpreter.complete(line),
    });
    this.readline.on("history", (history: string[]) => {
      this.lines = [...history];
    });
    this.readline.on("line", (line) => {
      this.waiting.push(line);
      this.pump();
    });
    this.readline.on("SIGINT", () => this.onInterrupt());
    this.readline.on("error", () => undefined); // the terminal was closed and cannot be reset: "close" follows
    // Ctrl-D ends only the input. The lines before it still run.
    this.readline.on("close", () => {
      this.isClosed = true;
      saveHistory(options.history, this.lines);
      this.pump();
    });
    this.readline.prompt();
  }

  /** Prints a line above the one being typed. */
  announce(text: string): void {
    if (this.isClosed) {
      this.options.output.write(`${text}\n`);
      return;
    }
    const { output } = this.options;
    // A long line takes several rows. Readline goes up by as many before it draws the line again, so they are left free.
    const rows = this.running === undefined ? this.readline.getCursorPos().rows : 0;
    moveCursor(output, 0, -rows);
    cursorTo(output, 0);
    clearScreenDown(output);
    output.write(`${text}\n${"\n".repeat(rows)}`);
    if (this.running === undefined) {
      this.readline.prompt(true);
    }
  }

  /** Closes the prompt from outside, as EXIT does. A partly typed line stays on the screen. */
  close(): void {
    this.waiting.length = 0;
    this.running?.abort();
    if (!this.isClosed) {
      this.options.output.write("\n");
      this.readline.close();
    }
    this.ending.resolve();
  }

  private pump(): void {
    if (this.running !== undefined) {
      return;
    }
    const line = this.waiting.shift();
    if (line === undefined) {
      return this.isClosed ? this.ending.resolve() : this.readline.prompt();
    }
    this.running = new AbortController();
    this.runLine(line, this.running.signal)
      .then(() => {
        this.running = undefined;
        this.pump();
      })
      .catch((error: unknown) => {
        this.ending.reject(error);
        this.close();
      });
  }

  private async runLine(line: string, signal: AbortSignal): Promise<void> {
    const { output, error, isExit } = await this.interpreter.run(line, signal);
    if (output !== undefined) {
      this.options.output.write(Buffer.concat([bytesFor(this.options.output, output), Buffer.from("\n")]));
    }
    if (error !== undefined) {
      const isInvalid = error instanceof InvalidCommand;
      this.options.output.write(isInvalid ? `${error.message}\nCommands: ${error.hint}\n` : renderError(error));
    }
    if (isExit) {
      this.waiting.length = 0;
      this.readline.close();
    }
  }

  private onInterrupt(): void {
    if (this.running !== undefined) {
      this.running.abort();
      return;
    }
    if (this.readline.line === "") {
      this.options.output.write("\n");
      this.readline.close();
      return;
    }
    this.options.output.write("^C\n");
    this.readline.write(null, { ctrl: true, name: "e" });
    this.readline.write(null, { ctrl: true, name: "u" });
    this.readline.prompt();
  }
}
