import { valueAt, type ImportedSettings } from '@latchkey/config/jobs';
import type { RequestOf } from '@latchkey/contracts';
import type { Steps } from '@latchkey/scheduler';
import { isSecretValue } from '@latchkey/state-machine';
import { firstOf } from '../settings/warning-text.js';
import { differences, type Snapshot } from '../settings/snapshots.js';
import { wireError } from '../../wire/wire-error.js';
import type { KeptSecrets } from './keep-secrets.js';

type Import = { readonly request: RequestOf<'configImport'>; readonly imported: ImportedSettings };

/** Nothing, or what a shell or a template should have expanded. A password such as `$ecret` is neither. */
const NO_VALUE = /^(null|"(\s|\\[tnr])*"|"(\$?\{\{.*\}\}|\$\{.*\}|\$\(.*\)|\$[A-Z_][A-Z\d_]*|%[A-Z_][A-Z\d_]*%)")$/;
/** Within other text, such as a URL, only the forms that a random password is unlikely to have. */
const INNER_VARIABLE = /\$\{[A-Za-z_][\w.]*(:?[-?][^{}]*)?\}|\{\{ *\.?[A-Za-z_][\w.]* *(\}\}|\|)|:\$[A-Z_][A-Z\d_]+@/;

/** A file's value for a secret is often a default, an unexpanded variable or empty. The result is what the import stores. @throws WireError */
export function* withSecretsSpared(
  { request, imported }: Import,
  current: Snapshot,
  { target: planned, kept }: { readonly target: Snapshot; readonly kept: KeptSecrets },
): Steps<Snapshot> {
  const [target, refused] = [new Map(planned), new Array<string>()];
  const isSecretAt = (key: string): boolean => isSecretValue(current.get(key) ?? new Uint8Array());
  for (const { key, before, after } of differences(current, planned)) {
    yield;
    if (request.secret === true) {
      const given = isSecretAt(key) && after !== null ? imported.keys.indexOf(key) : -1;
      const json = given < 0 ? '' : Buffer.from(valueAt(imported.values, given)).toString();
      if (NO_VALUE.test(json) || INNER_VARIABLE.test(json)) refused.push(key);
    } else if (before !== null && after === null && isSecretAt(key)) {
      target.set(key, before);
      kept.unchanged.add(key);
    } else if (before === null ? kept.touched.has(key) || isBelowSecret(current, key) : isSecretAt(key))
      refused.push(key);
  }
  for (const key of kept.touched) kept.rewrites.delete(key);
  if (refused.length === 0) return target;
  const advice =
    request.secret === true
      ? 'is empty or has an unexpanded variable, and would replace a secret. If that is meant, use "config set --secret"'
      : 'is a secret, or was one, and the file gives a value for it. Take it out of the file, and use "config set --secret"; or import a file of secrets with --secret (secret: true)';
  throw wireError('INVALID_ARGUMENT', `${request.fileName ?? 'file'}: ${firstOf(refused)} ${advice}`, {
    field: 'content',
  });
}

/**
 * Whether a key lies below a secret. A map that a file gives in place of a secret may become one key per field, and
 * those are secrets too.
 */
export const isBelowSecret = (current: Snapshot, key: string): boolean =>
  Array.from(key.matchAll(/\//g), ({ index }) => current.get(key.slice(0, index))).some(
    (parent) => parent !== undefined && isSecretValue(parent),
  );
