/** The whole terminal, for a table that changes. It must leave the terminal as it found it. */
import type { Size } from "./view.ts";

const CSI = "\u001b[";
/** The alternate screen, without a cursor and without wrapping of lines. */
const ENTER = `${CSI}?1049h${CSI}?25l${CSI}?7l`;
const LEAVE = `${CSI}?7h${CSI}?25h${CSI}?1049l`;
/** Ctrl-C and Ctrl-D arrive as keys too, because typing must not be echoed into the table. */
const QUIT_KEYS = ["q", "\u0003", "\u0004"];

type Draw = (size: Size) => Promise<readonly string[]>;

/** Some terminals report no size. */
export function terminalSize(): Size {
  return { columns: process.stdout.columns || 80, rows: process.stdout.rows || 24 };
}

export class Screen {
  private draw: Draw = async () => [];
  private isOpen = true;

  constructor(onQuit: () => void) {
    process.stdout.write(ENTER);
    process.stdout.on("resize", () => void this.show(this.draw));
    if (process.stdin.isTTY) {
      process.stdin.setRawMode(true).on("data", (keys) => QUIT_KEYS.some((key) => keys.includes(key)) && onQuit());
    }
  }

  /** Shows what `draw` gives, now and whenever the size changes. */
  async show(draw: Draw): Promise<void> {
    this.draw = draw;
    const lines = await draw(terminalSize());
    if (this.isOpen) {
      process.stdout.write(`${CSI}H${CSI}J${lines.join("\r\n")}`);
    }
  }

  [Symbol.dispose](): void {
    this.isOpen = false;
    process.stdout.write(LEAVE);
    if (process.stdin.isTTY) {
      process.stdin.setRawMode(false).pause();
    }
  }
}
