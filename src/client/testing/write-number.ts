/** Reads the number of a write back from its metadata, for tests. */
import { type Metadata, metadataGet } from "../../grpc/terms/metadata.ts";

/** An empty `session` means that the write has no number. */
export type WriteNumber = { readonly session: Uint8Array; readonly seq: bigint; readonly firstUnacked: bigint };

export function numberOf(metadata: Metadata): WriteNumber {
  const read = (name: string): string => String(metadataGet(metadata, `synod-${name}`) ?? "");
  return { session: Buffer.from(read("session"), "base64"), seq: BigInt(read("seq")), firstUnacked: BigInt(read("first-unacked")) };
}
