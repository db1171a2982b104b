import { keysAbove } from '@latchkey/config/jobs';
import { SECRET_MASK, type WireDifference } from '@latchkey/contracts';
import type { Steps } from '@latchkey/scheduler';
import { isSecretValue } from '@latchkey/state-machine';
import { isSecretSide, markedChange } from './marked-change.js';
import { jsonBytes, type SecretParts } from './secret-fields.js';
import { SecretMask } from './secret-mask.js';

const MASK_JSON = jsonBytes(SECRET_MASK);

/**
 * Masks the plain values and fields of a diff that are named like a secret, now or on its other side. Diffs end up in CI logs and
 * pull requests. A change that needs no mask is returned as the same object.
 */
export function* maskedChanges(
  parts: SecretParts,
  prefix: string,
  changes: readonly WireDifference[],
): Steps<readonly WireDifference[]> {
  const keysWithSecret = (side: 'before' | 'after'): ReadonlySet<string> =>
    new Set(changes.filter((change) => isSecretSide(change[side])).map(({ key }) => key));
  const [were, become] = [keysWithSecret('before'), keysWithSecret('after')];
  const mask = yield* SecretMask.of(parts, prefix, new Map([...were, ...become].map((key) => [key, null])));
  if (mask.isEmpty) return changes;
  const masked: WireDifference[] = [];
  for (const change of changes) {
    const { key } = change;
    const movesWith = (above: string): boolean =>
      (change.after === null && become.has(above)) || (change.before === null && were.has(above));
    const isSecret = were.has(key) || become.has(key) || keysAbove(key).some(movesWith);
    const sides: (Uint8Array | null)[] = [];
    for (const value of [change.before, change.after])
      sides.push(isSecret && value !== null && !isSecretValue(value) ? MASK_JSON : yield* mask.over(key, value));
    const [before = null, after = null] = sides;
    masked.push(markedChange(change, { before, after }));
    yield;
  }
  return masked;
}
