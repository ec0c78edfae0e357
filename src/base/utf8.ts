/** UTF-8 through the encoder that every JavaScript runtime carries; declared here because pure layers see no runtime's types. */
declare const TextEncoder: new () => { encode(text: string): Uint8Array };
declare const TextDecoder: new (label: string, options: { fatal: boolean; ignoreBOM: boolean }) => { decode(bytes: Uint8Array): string };

/** V8 keeps an array of up to this length in its heap. The encoder's arrays are always outside, which takes ten times as long. */
const SHORT_LENGTH_MAX = 64;
const ASCII_MAX = 0x7f;

const encoder = new TextEncoder();
const strict = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/** The UTF-8 bytes of `text`; a lone surrogate becomes U+FFFD. */
export function utf8Encode(text: string): Uint8Array {
  if (text.length > SHORT_LENGTH_MAX) {
    return encoder.encode(text);
  }
  const bytes = new Uint8Array(text.length);
  for (let at = 0; at < text.length; at++) {
    const code = text.charCodeAt(at);
    if (code > ASCII_MAX) {
      return encoder.encode(text);
    }
    bytes[at] = code;
  }
  return bytes;
}

/** The text of `bytes`, or undefined where they are not valid UTF-8. */
export function utf8Decode(bytes: Uint8Array): string | undefined {
  try {
    return strict.decode(bytes);
  } catch {
    return undefined; // a fatal decoder throws only for invalid UTF-8
  }
}
