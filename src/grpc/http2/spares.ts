/**
 * Large buffers that are used again. V8 collects the whole heap for every 64 MiB of new buffers, however short their lives are, and the
 * first write to new memory is slow.
 */

/** A smaller buffer is cheap enough to make. */
const BYTES_MIN = 8 * 1024;
/** Enough for the requests that a few busy connections have under way. */
const SPARES_MAX = 8;
/** A spare may be this many times as large as the buffer that it stands for. No budget counts the difference. */
const SLACK_MAX = 1.25;

/** Oldest first. A collection frees them all, so an idle server keeps none. */
let spares = new WeakRef<ArrayBufferLike[]>([]);

/** A buffer of `length` arbitrary bytes, which shares its memory with no other. */
export function takeBuffer(length: number): Buffer {
  const list = length < BYTES_MIN ? undefined : spares.deref();
  const at = list?.findLastIndex(({ byteLength }) => byteLength >= length && byteLength <= SLACK_MAX * length) ?? -1;
  const spare = at < 0 ? undefined : list?.splice(at, 1)[0];
  return spare === undefined ? Buffer.allocUnsafeSlow(length) : Buffer.from(spare, 0, length);
}

/** Takes back the memory under `view`, which came from `takeBuffer`. No view of it may be used afterwards. */
export function giveBack(view: Uint8Array): void {
  if (view.length < BYTES_MIN) {
    return;
  }
  let list = spares.deref();
  if (list === undefined) {
    list = [];
    spares = new WeakRef(list);
  }
  if (list.push(view.buffer) > SPARES_MAX) {
    list.shift();
  }
}
