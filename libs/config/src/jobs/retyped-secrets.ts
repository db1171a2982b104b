import type { Import } from './object-fields.js';

const MAX_PORT = 65_535;
const NAME_OF_PASSWORD = /(pass(word|wd|phrase)?|pwd?|pin|secret|token|key|code)$/i;

/**
 * Describes the first secret that would be stored as a number or a boolean, although it is probably text.
 * @param markedKeys the secrets of an export, which has their exact types
 */
export function retypedSecrets(
  { file, settings, stored, heldAt }: Import,
  markedKeys: readonly string[],
): readonly string[] {
  const marked = new Set(markedKeys);
  for (const [key, value] of settings) {
    if ((typeof value !== 'number' && typeof value !== 'boolean') || marked.has(key)) continue;
    // Only in YAML may text go without quotes. A file of secrets may well have a port.
    const isText = stored.has(key)
      ? typeof heldAt(key) === 'string'
      : file.format === 'yaml' && typeof value === 'number' && (value > MAX_PORT || NAME_OF_PASSWORD.test(key));
    if (isText)
      return [`${file.name}: the secret ${JSON.stringify(key)} would not be stored as text; put it in quotes`];
  }
  return [];
}
