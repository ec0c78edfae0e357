/** Stands in for the library's own types (see tsconfig.json), which would bring all of Node's into this layer. */
export function getBOMEncoding(bytes: Uint8Array): "utf-8" | "utf-16le" | "utf-16be" | null;
