/** Reads from response headers whether a gRPC call went well. Servers repeat the same few bytes, so most blocks are only looked up. */
import type { HpackDecoder } from "../../../src/grpc/http2/hpack-decoder.ts";

/** Longer blocks are decoded each time; so many bytes and their count fit into a safe integer. */
const REMEMBERED_BYTES_MAX = 6;

export class StatusReader {
  private readonly decoder: HpackDecoder;
  /** Results of blocks that left the decoder's table as it was; good for `version` of the table. */
  private readonly known = new Map<number, string | null>();
  private version = -1;

  constructor(decoder: HpackDecoder) {
    this.decoder = decoder;
  }

  /**
   * Returns the fault that the headers `bytes[from, end)` report, or null. They may end the call. It must see every block of a connection,
   * in order.
   */
  fault(bytes: Buffer, from: number, end: number, isEnd: boolean): string | null {
    const { table } = this.decoder;
    if (this.version !== table.version) {
      this.known.clear();
      this.version = table.version;
    }
    if (end - from > REMEMBERED_BYTES_MAX) {
      return this.decode(bytes, from, end, isEnd);
    }
    let name = (end - from) * 2 + (isEnd ? 1 : 0);
    for (let at = from; at < end; at++) {
      name = name * 256 + (bytes[at] as number);
    }
    const known = this.known.get(name);
    if (known !== undefined) {
      return known;
    }
    const fault = this.decode(bytes, from, end, isEnd);
    if (table.version === this.version) {
      this.known.set(name, fault);
    }
    return fault;
  }

  private decode(bytes: Buffer, from: number, end: number, isEnd: boolean): string | null {
    const fields = this.decoder.decode(bytes, from, end) ?? [];
    const found = new Map<string, string>();
    for (let i = 0; i < fields.length; i += 2) {
      found.set(fields[i] as string, fields[i + 1] as string);
    }
    const http = found.get(":status") ?? "200";
    const grpc = found.get("grpc-status") ?? (isEnd ? "missing" : "0");
    return http === "200" && grpc === "0" ? null : `HTTP ${http}, gRPC status ${grpc}: ${found.get("grpc-message") ?? ""}`;
  }
}
