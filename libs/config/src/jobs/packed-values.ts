/** Many values in one buffer, which crosses to another process far faster than one buffer for each. */
export type PackedValues = { readonly bytes: Uint8Array; readonly ends: Uint32Array };
export type PackedSettings = { readonly keys: readonly string[]; readonly values: PackedValues };

export function packValues(values: readonly Uint8Array[]): PackedValues {
  let end = 0;
  return { bytes: Buffer.concat(values), ends: Uint32Array.from(values, ({ length }) => (end += length)) };
}

export const valueAt = ({ bytes, ends }: PackedValues, index: number): Uint8Array =>
  bytes.subarray(ends[index - 1] ?? 0, ends[index]);
