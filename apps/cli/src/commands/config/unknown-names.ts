// An empty result is right for a name that has no settings yet, and scripts rely on its exit code. So a misspelt name gets a warning.
import type { Latchkey } from '@latchkey/sdk';
import { CliError } from '../../cli-error.js';
import { EXIT_CODE } from '../../exit-code.js';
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

/** For a purge of one key that has dropped nothing. @throws CliError if the name can only mean a section */
export async function explainEmptyPurge(
  latchkey: Latchkey,
  namespace: string,
  key: string,
  output: Output,
): Promise<void> {
  const config = latchkey.config(namespace);
  if ((await config.history(key).catch(() => null))?.length !== 0) return;
  const path = `${namespace}/${key}`;
  if ((await hasSettings(latchkey, path.replace(/\/?$/, '/'))) !== true)
    return output.note(printable(`warning: there is no setting ${path}; check the name`));
  const problem = `${path} is a section, so nothing was purged; purge each of its keys, or the namespace ${namespace}`;
  if (key.endsWith('/')) throw new CliError(EXIT_CODE.notFoundOrHeld, problem);
  output.note(printable(`warning: ${problem}`));
}
