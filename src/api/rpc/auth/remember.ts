/** What an entry takes besides its key. */
const ENTRY_BYTES = 160;

/** A cache of small values by text. A full one forgets the entries that were set longest ago. */
export class Remembered<Value> {
  private readonly entries = new Map<string, Value>();
  private readonly bytesMax: number;
  private bytes = 0;

  constructor(bytesMax: number) {
    this.bytesMax = bytesMax;
  }

  get(key: string): Value | undefined {
    return this.entries.get(key);
  }

  has(key: string): boolean {
    return this.entries.has(key);
  }

  set(key: string, value: Value): void {
    this.delete(key);
    this.entries.set(key, value);
    this.bytes += ENTRY_BYTES + key.length;
    for (const oldest of this.entries.keys()) {
      if (this.bytes <= this.bytesMax) {
        return;
      }
      this.delete(oldest);
    }
  }

  delete(key: string): void {
    if (this.entries.delete(key)) {
      this.bytes -= ENTRY_BYTES + key.length;
    }
  }
}
