/** The active faults of one link. Faults of one kind may overlap, so each is added and removed separately. The link acts on them. */

/** A fault that delays a message by up to `byMicros`, with probability `chance`. */
export type Late = { readonly chance: number; readonly byMicros: number };

/** One list or counter for each kind of fault. */
export class Trouble {
  /** The tally names of the faults that cut the link. */
  readonly cuts: string[] = [];
  /** Chances. */
  readonly drops: number[] = [];
  readonly duplicates: number[] = [];
  readonly replays: Late[] = [];
  readonly reorders: Late[] = [];
  /** Microseconds, each the most that one fault adds. */
  readonly delays: number[] = [];
  /** Messages above this many bytes are lost. */
  readonly large: number[] = [];
  /** The receivers of each message. */
  readonly eavesdroppers: ((bytes: Uint8Array) => void)[] = [];
  private clogs = 0;
  private refusals = 0;
  private silences = 0;
  private isCalm = true;

  /** Nothing is wrong with messages under way. */
  get calm(): boolean {
    return this.isCalm;
  }

  get isCut(): boolean {
    return this.cuts.length > 0;
  }

  get isClogged(): boolean {
    return this.clogs > 0;
  }

  /** Streams cannot be opened, although somebody listens. */
  get isRefused(): boolean {
    return this.refusals > 0;
  }

  /** The sender cannot notice that the receiver is dead. */
  get isSilent(): boolean {
    return this.silences > 0;
  }

  /** Nothing gets through now. */
  get isBlocked(): boolean {
    return this.isCut || this.isClogged;
  }

  /** Enters `value` in one of the lists; the result takes it out again. */
  enter<T>(list: T[], value: T): () => void {
    list.push(value);
    this.sum();
    return () => {
      list.splice(list.indexOf(value), 1);
      this.sum();
    };
  }

  clog(by: 1 | -1): void {
    this.clogs += by;
    this.sum();
  }

  refuse(by: 1 | -1): void {
    this.refusals += by;
  }

  silence(by: 1 | -1): void {
    this.silences += by;
  }

  private sum(): void {
    const { cuts, drops, duplicates, replays, reorders, delays, large, eavesdroppers } = this;
    const lists: (readonly unknown[])[] = [cuts, drops, duplicates, replays, reorders, delays, large, eavesdroppers];
    this.isCalm = this.clogs === 0 && lists.every(({ length }) => length === 0);
  }
}
