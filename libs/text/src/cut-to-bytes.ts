/** The longest start of the text that fits in `maxBytes` of UTF-8. It is well-formed, and ends between two characters. */
export function cutToBytes(text: string, maxBytes: number): string {
  const bytes = new Uint8Array(maxBytes);
  const { written } = new TextEncoder().encodeInto(text, bytes);
  return new TextDecoder().decode(bytes.subarray(0, written));
}
