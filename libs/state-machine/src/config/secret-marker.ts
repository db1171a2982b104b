/**
 * What every stored secret starts with. No JSON text does, and the random part keeps a value that was written through
 * `kv` before secrets existed from matching. The SDK has a copy.
 */
export const SECRET_MARKER = 'latchkey:secret:6fe6033a9d53554e:';

export function isSecretValue(value: Uint8Array): boolean {
  for (let index = 0; index < SECRET_MARKER.length; index += 1)
    if (value[index] !== SECRET_MARKER.charCodeAt(index)) return false;
  return true;
}
