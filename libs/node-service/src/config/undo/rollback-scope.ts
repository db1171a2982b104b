// The rollback of one key restores that key alone. Its caller may have meant the keys below it, or a field of the one above.
import { keysAbove } from '@latchkey/config/jobs';
import type { RequestOf } from '@latchkey/contracts';
import { eachInSteps, type Steps } from '@latchkey/scheduler';
import { isSecretValue, key as toKey, type Key, type StateReader } from '@latchkey/state-machine';
import { keysWithHistory } from '../../kv/pages.js';
import { wireError } from '../../wire/wire-error.js';
import { settingKey } from '../settings/config-command.js';
import { firstOf } from '../settings/warning-text.js';
import { withinNamespace } from '../settings/schema-findings.js';
import { heldVersions } from '../settings/setting-history.js';
import { isSame } from '../settings/json-values.js';
import { halfDone } from './rest-of-commit.js';

type Rollback = RequestOf<'configRollback'> & { readonly key: string };

/**
 * @param wasAbsent whether the key did not exist at the revision
 * @returns the secrets below the key that have changed too. They stay, as in every rollback that does not name them.
 * @throws WireError if the name is unknown, or what services read under it would not be as it was
 */
export function* checkRollbackScope(
  reader: StateReader,
  { namespace, key, toRevision, partial }: Rollback,
  wasAbsent: boolean,
): Steps<readonly string[]> {
  const whole = (name: string): Key => toKey(settingKey(namespace, name));
  const thenAndNow = (each: Key): readonly [Uint8Array | null, Uint8Array | null] => {
    const versions = reader.configHistory.versions(each);
    const then = versions.findLast(({ modRevision }) => modRevision <= toRevision);
    return [then?.value ?? null, versions.at(-1)?.value ?? null];
  };
  const hasChanged = (each: Key): boolean => !isSame(...thenAndNow(each));
  const prefix = key.replace(/\/?$/, '/');
  const [below, secrets] = [new Array<string>(), new Array<string>()];
  yield* eachInSteps(keysWithHistory(reader, whole(prefix)), (each) => {
    if (each === whole(key) || !hasChanged(each)) return;
    const isSecret = thenAndNow(each).some((value) => value !== null && isSecretValue(value));
    (isSecret ? secrets : below).push(withinNamespace(each));
  });
  const above = wasAbsent ? keysAbove(key).find((each) => hasChanged(whole(each))) : undefined;
  const path = `${namespace}/${key}`;
  const isKnown = heldVersions(reader, whole(key)).length + reader.configHistory.versions(whole(key)).length > 0;
  if (wasAbsent && !isKnown) {
    const [problem, advice] =
      below.length + secrets.length > 0
        ? ['is a section, not a key', `use ${namespace}/${prefix} with --prefix (rollbackAll with prefix)`]
        : above === undefined
          ? ['has no setting and no history', 'check the name']
          : [`is part of the setting ${namespace}/${above}`, 'roll back that setting'];
    throw wireError('KEY_NOT_FOUND', `${path} ${problem}, so nothing was restored; ${advice}`);
  }
  if (partial === true) return secrets;
  if (below.length > 0)
    throw halfDone(
      `${firstOf(below)}, below ${path}, has changed since that revision too. To restore it all, add --prefix (rollbackAll with prefix)`,
    );
  if (above !== undefined) throw halfDone(`${path} would be a field of ${above} again, which has changed since too`);
  return secrets;
}

/** The prefix `test` also covers `test2`, which a caller who names the key or section `test` hardly means. @throws WireError */
export function refuseNeighbours(
  { namespace, prefix = '' }: RequestOf<'configRollback'>,
  keys: readonly string[],
  changes: readonly { readonly key: string }[],
): void {
  const isOwn = (key: string): boolean => `${key}/`.startsWith(`${prefix}/`);
  const neighbours = changes.map(({ key }) => key).filter((key) => !isOwn(key));
  if (prefix === '' || prefix.endsWith('/') || neighbours.length === 0 || !keys.some(isOwn)) return;
  const message = `prefix: the rollback would also change ${firstOf(neighbours)}; for the section alone, use ${namespace}/${prefix}/, and for the key, no prefix`;
  throw wireError('INVALID_ARGUMENT', message, { field: 'prefix' });
}
