/** A run as plain values, which `--html` puts into a page. Servers are numbered from 0, and times are microseconds of true time. */

/** One sentence of the narrator, and what the picture needs to know of it. */
export type Step = {
  /** Its number among all steps of the run, those left out included. */
  readonly id: number;
  readonly at: number;
  readonly text: string;
  /** Missing where the sentence is all there is to show. */
  readonly kind?: Landmark | "send" | "receive" | "loss" | "sync" | "decide" | "ask" | "answer";
  /** Where it happens; of a loss, where the message was going. */
  readonly server?: number;
  /** The step that began what ends here: a message's way, a write to disk, a fault. */
  readonly since?: number;
  /** The kind of a message, a request or a fault; a ballot; a slot. */
  readonly label?: string;
  /** The receivers of a message. */
  readonly to?: readonly number[];
};

/** The kinds of steps that are never left out. A `fault` lasts until its `repair`, and a `blow` takes an instant. */
export const LANDMARKS = ["start", "end", "election", "deposed", "fault", "blow", "repair", "note", "violation"] as const;
/** One of LANDMARKS. */
export type Landmark = (typeof LANDMARKS)[number];

/** What the page says above the picture. */
export type Heading = {
  readonly title: string;
  readonly paragraphs: readonly string[];
  /** The command that makes the page again, and the code that ran. */
  readonly command: string;
  readonly revision: string;
  /** A story opens at its first note, with the key to its words. */
  readonly isStory: boolean;
};

/** All that a page shows. */
export type Recording = Heading & {
  readonly servers: number;
  readonly steps: readonly Step[];
  /** The steps of the run, those left out included. */
  readonly total: number;
  /** The times between which no step is left out; null if the run ended before the time that was asked for. */
  readonly whole: { readonly from: number; readonly last: number } | null;
};
