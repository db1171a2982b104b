import { warned } from '@latchkey/contracts';
import { schedulerOf } from '@latchkey/scheduler';
import { key as toKey, prefixRange } from '@latchkey/state-machine';
import type { RunHandler } from './handler.js';
import { objectWithPlainPast } from '../config/secrets/past-secrets.js';
import { remainingCopies } from '../config/secrets/plain-copies.js';
import { bytesOfText } from '../wire/key-text.js';
import { wireError } from '../wire/wire-error.js';
import { settingKey } from '../config/settings/config-command.js';
import { commit, untilUndisturbed } from '../config/commit/config-parts.js';

/** Drops past versions. A misspelt name fails, or its caller would take a leaked password for gone. @throws WireError */
export const purge: RunHandler<'configPurge'>['run'] = async (
  { config },
  { namespace, key = '' },
  { origin, guard },
) => {
  const { reader, clock } = config;
  const object = objectWithPlainPast(config, namespace, key);
  if (object !== undefined) {
    const problem = `earlier versions of ${namespace}/${object} have this secret as plain text; purge that key first`;
    throw wireError('INVALID_ARGUMENT', `nothing was purged: ${problem}`, { field: 'key' });
  }
  const command = { type: 'configPurge', prefix: settingKey(namespace), name: bytesOfText(key) } as const;
  const { revision, count } = await untilUndisturbed(() => commit(config, command, origin));
  const hasKeys = (prefix: string): boolean =>
    reader.range({ range: prefixRange(settingKey(namespace, prefix)), limit: 1, revision: null, keysOnly: true })
      .count > 0;
  if (count === 0 && (key === '' ? !hasKeys('') : reader.get(toKey(settingKey(namespace, key))) === null)) {
    const problem = hasKeys(key.replace(/\/?$/, '/'))
      ? 'is a section; purge each of its keys, or the namespace'
      : 'has no setting and no history; check the name';
    throw wireError('NOT_FOUND', `nothing was purged: ${key === '' ? namespace : `${namespace}/${key}`} ${problem}`);
  }
  const copies = await schedulerOf(clock).share(remainingCopies({ ...config, namespace, may: guard.may }));
  return { revision, purged: count, ...warned([], copies) };
};
