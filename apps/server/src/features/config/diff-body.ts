import type { ConfigDiffResult } from '@latchkey/contracts';
import { isSecretValue } from '@latchkey/state-machine';
import type { Json } from '../../api/responses/api-schemas.js';
import { LazyList } from '../../json/json-chunks.js';
import { shownValue, type Revealable } from './values/config-key.js';

/** Secrets are masked unless they are among `revealed`. */
export function diffBody(
  { revision, changes, rolloutId, warnings, notes, instances, accepted }: ConfigDiffResult,
  revealed: readonly Revealable[] = [],
): Json<'Diff'> {
  const sides = new Map(revealed.map((side) => [side.value, side]));
  const shown = (value: Uint8Array | null): unknown =>
    value === null ? undefined : shownValue(sides.get(value) ?? { value });
  const differences = new LazyList(changes, ({ key, before, after, storedPlain }): Json<'Difference'> => {
    const type = before === null ? 'added' : after === null ? 'removed' : 'changed';
    const secret = isSecret(before) || isSecret(after) ? true : storedPlain;
    return { key, type, before: shown(before), after: shown(after), secret, storedPlain };
  });
  return {
    revision,
    changes: differences,
    rolloutId,
    warnings,
    notes,
    instances: instances && new LazyList(instances, (each) => each),
    accepted,
  };
}

export const isSecret = (value: Uint8Array | null): value is Uint8Array => value !== null && isSecretValue(value);
