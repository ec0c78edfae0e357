/**
 * The header `grpc-timeout` as Go's client sends it: another value with each call, which it adds to HPACK's table. So no two header blocks
 * mean the same, and the other fields are pushed out of the table again and again.
 */
import type { HpackEncoder } from "../../../src/grpc/http2/hpack-encoder.ts";
import { ENTRY_OVERHEAD, STATIC_TABLE } from "../../../src/grpc/http2/hpack-table.ts";
import { huffmanEncode, huffmanLength } from "../../../src/grpc/http2/huffman.ts";

const NAME = "grpc-timeout";
const WITH_INDEXING = 0x40;
const HUFFMAN = 0x80;
const NEW_NAME = Uint8Array.of(WITH_INDEXING, NAME.length, ...Buffer.from(NAME));
const NAME_OF_NEWEST = Uint8Array.of(WITH_INDEXING | (STATIC_TABLE.length + 1));
/** Almost a minute. There are more values than the table holds. */
const VALUES = Array.from({ length: 1000 }, (_, i) => {
  const value = `${59_999_999 - i}u`;
  const coded = Buffer.alloc(1 + huffmanLength(value), HUFFMAN | huffmanLength(value));
  huffmanEncode(value, coded, 1);
  return { coded, entry: { name: NAME, value, bytes: NAME.length + value.length + ENTRY_OVERHEAD } };
});

/** The timeouts of one connection. */
export class Deadlines {
  private readonly encoder: HpackEncoder;
  private sent = 0;
  /** The table's count of insertions after the last timeout. */
  private inserted = -1;

  constructor(encoder: HpackEncoder) {
    this.encoder = encoder;
  }

  /** `block`, which was the last to be encoded, and the next timeout. */
  appendTo(block: Uint8Array): Uint8Array {
    const { table } = this.encoder;
    const { coded, entry } = VALUES[this.sent++ % VALUES.length] as (typeof VALUES)[number];
    const name = table.inserted === this.inserted ? NAME_OF_NEWEST : NEW_NAME;
    table.insert(entry);
    this.inserted = table.inserted;
    return Buffer.concat([block, name, coded]);
  }
}
