import { MAX_CHANGE_KEYS } from '@latchkey/contracts';
import { wireError } from '@latchkey/node-service';
import { isWide } from '../transport/http/json-outline.js';
import { configBytes } from './config-key.js';

/** What the request's check is bound to refuse is left as it is: copying megabytes of it would take long. */
export function wireWrites(changes: readonly unknown[]): readonly unknown[] {
  if (changes.length > MAX_CHANGE_KEYS) return changes;
  const wide = changes.findIndex(isWide);
  return wide < 0 ? changes.map(wireWrite) : [...changes.slice(0, wide).map(wireWrite), changes[wide]];
}

/** The other fields are checked with the request. */
function wireWrite(write: unknown, index: number): object {
  const {
    value,
    delete: isDeletion,
    ...others
  }: Record<string, unknown> = typeof write === 'object' ? { ...write } : {};
  if (value !== undefined && isDeletion === undefined) return { ...others, value: configBytes(value) };
  if (value === undefined && isDeletion === true) return { ...others, value: null };
  const field = `changes[${index}]`;
  throw wireError('INVALID_ARGUMENT', `${field}: must have either a value or "delete": true`, { field });
}
