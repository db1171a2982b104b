import type { RequestOf, ResultOf } from '@latchkey/contracts';
import { settingKey } from '../config/config-command.js';
import { WireError } from '../wire/wire-error.js';
import type { SecretSealer } from './secret-sealer.js';

/** Reads and watches carry only ciphertext, so their shared encodings and cached outcomes need no care. This decrypts it. */
export const revealSecrets = (
  sealer: SecretSealer,
  { namespace, secrets }: RequestOf<'configReveal'>,
): ResultOf<'configReveal'> => ({
  secrets: secrets.map(({ key, value }) => {
    const opened = sealer.open(settingKey(namespace, key), value);
    return opened instanceof WireError ? { error: opened.body } : { value: opened };
  }),
});
