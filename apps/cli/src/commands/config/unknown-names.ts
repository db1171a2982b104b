// An empty result is right for a name that has no settings yet, and scripts rely on its exit code. So a misspelt name gets a warning.
import type { Latchkey } from '@latchkey/sdk';
import type { Output } from '../../output/output.js';
import { printable } from '../../output/printable.js';

/** Null if it cannot be told, as for a caller who may only write. */
function hasSettings(latchkey: Latchkey, prefix: string): Promise<boolean | null> {
  return latchkey.kv.range({ prefix: `config/${prefix}` }, { limit: 1, keysOnly: true }).then(
    ({ entries }) => entries.length > 0,
    () => null,
  );
}

export async function warnIfEmpty(
  latchkey: Latchkey,
  namespace: string,
  prefix: string,
  output: Output,
): Promise<void> {
  if ((await hasSettings(latchkey, `${namespace}/${prefix}`)) === false)
    output.note(printable(`warning: no settings under ${namespace}/${prefix}; check the name`));
}
