/** Columns of text, and colour where a terminal shows it. It must never cut a value short. */

import { type Environment, variable } from "../flags.ts";

/** Text marked for a terminal; plain where colour is off. */
export type Paint = (text: string, style: "bold" | "green" | "yellow" | "red" | "dim") => string;

type Rows = ReadonlyArray<readonly string[]>;

/** The sequences that `painter` writes. */
export const MARKS = new RegExp(`(${String.fromCharCode(27)}\\[[0-9]+m)`, "g");

/** A painter for `stream`: colour only on a terminal, and not where NO_COLOR is set (no-color.org). */
export function painter(stream: { readonly isTTY?: boolean }, environment: Environment): Paint {
  const isOn = stream.isTTY === true && variable(environment, "NO_COLOR") === undefined && variable(environment, "TERM") !== "dumb";
  return (text, style) =>
    isOn && text !== "" ? process.getBuiltinModule("node:util").styleText(style, text, { validateStream: false }) : text;
}

/** Rows under their headings, columns two spaces apart, each line ending in a newline. `right` names columns of numbers by index. */
export function renderTable(header: readonly string[], rows: Rows, right: readonly number[] = [], measure = width): string {
  const all = [header, ...rows];
  const widths = header.map((_, column) => all.reduce((max, row) => Math.max(max, measure(row[column] ?? "")), 0));
  return all
    .map((row) => {
      const cells = header.map((_, column) => {
        const cell = row[column] ?? "";
        const gap = " ".repeat((widths[column] ?? 0) - measure(cell));
        return right.includes(column) ? gap + cell : cell + gap;
      });
      return `${cells.join("  ").trimEnd()}\n`;
    })
    .join("");
}

/** As `renderTable`, for users' text, whose characters may take two columns or none. ASCII needs no library to be measured. */
export async function renderTextTable(header: readonly string[], rows: Rows, right: readonly number[] = []): Promise<string> {
  const isAscii = [header, ...rows].every((row) => row.every((cell) => !/[^ -~]/.test(cell)));
  return renderTable(header, rows, right, isAscii ? (text) => text.length : (await import("string-width")).default);
}

/** Columns that `text` takes on a terminal if each character takes one, marks of colour not counted. */
export function width(text: string): number {
  return [...text.replace(MARKS, "")].length;
}
