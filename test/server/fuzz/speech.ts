/**
 * A speech is the bytes that a hostile caller sends on one connection, and how it leaves. A journal keeps the latest ones. A speech is
 * drawn from a seed before anything is sent. No connection stays open for long, whatever the server does.
 */
import { writeFileSync } from "node:fs";
import type { Duplex } from "node:stream";
import { setImmediate as turn } from "node:timers/promises";
import { nextChance, nextInt, type Prng } from "../../../src/base/prng.ts";
import { pause } from "../../support/wait.ts";

/** How long callers stay once they have said all: some never hear an answer, some pile up beside others. */
const STAYS_MS = [0, 50, 50, 200, 1500] as const;
/** For the server's end of a connection of which we closed ours. */
const FAREWELL_MS = 500;
const PIECES_MAX = 6;
const REMEMBERED = 200;

export type Speech = {
  /** For people. */
  readonly what: string;
  readonly pieces: readonly Uint8Array[];
  /** How long the caller stays silent, unless the server ends the connection. */
  readonly staysMs: number;
  /** Whether it closes its half and lets the server close the other; else it is just gone. */
  readonly isPolite: boolean;
  /** A caller that does not read lets answers pile up at the server. */
  readonly reads: boolean;
};

/** `bytes` in pieces as the network might cut them; sometimes the end never comes. */
export function speechOf(prng: Prng, what: string, bytes: Uint8Array): Speech {
  const end = nextChance(prng, 0.2) ? nextInt(prng, 0, bytes.length + 1) : bytes.length;
  const cuts = Array.from({ length: nextInt(prng, 0, PIECES_MAX) }, () => nextInt(prng, 0, end + 1)).sort((a, b) => a - b);
  const pieces = [...cuts, end].map((cut, i) => bytes.subarray(i === 0 ? 0 : cuts[i - 1], cut));
  const staysMs = STAYS_MS[nextInt(prng, 0, STAYS_MS.length)] ?? 0;
  return { what, pieces, staysMs, isPolite: nextChance(prng, 0.5), reads: nextChance(prng, 0.9) };
}

/** Says it all and leaves. Resolves with how many bytes the other side answered; never rejects. */
export async function say(socket: Duplex, speech: Speech): Promise<number> {
  let answered = 0;
  const closed = new Promise<void>((resolve) => {
    socket.once("close", resolve);
  });
  socket.on("error", () => undefined); // a reset is an answer, too
  if (speech.reads) {
    socket.on("data", (chunk: Buffer) => {
      answered += chunk.length;
    });
  }
  for (const piece of speech.pieces) {
    if (socket.writable) {
      socket.write(piece);
      await turn();
    }
  }
  await Promise.race([closed, pause(speech.staysMs)]);
  if (speech.isPolite) {
    socket.end();
    await Promise.race([closed, pause(FAREWELL_MS)]);
  }
  socket.destroy();
  await closed;
  return answered;
}

type Entry = { readonly at: string; readonly to: string; readonly what: string; readonly hex: readonly string[] };

/** The latest speeches, for the report of a failed round. */
export class Journal {
  /** How much was said in all. */
  said = 0;
  private readonly entries: Entry[] = [];

  note(to: string, { what, pieces }: Pick<Speech, "what" | "pieces">): void {
    this.said++;
    this.entries.push({ at: new Date().toISOString(), to, what, hex: pieces.map((piece) => Buffer.from(piece).toString("hex")) });
    if (this.entries.length > REMEMBERED) {
      this.entries.shift();
    }
  }

  /** The newest, in words. */
  last(count: number): readonly string[] {
    return this.entries.slice(-count).map(({ at, to, what }) => `${at} to ${to}: ${what}`);
  }

  /** One line of JSON for each that is remembered. */
  write(path: string): void {
    writeFileSync(path, this.entries.map((entry) => `${JSON.stringify(entry)}\n`).join(""));
  }
}
