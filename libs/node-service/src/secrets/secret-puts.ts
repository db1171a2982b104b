// Keeps secrets in the key-value commands, which a plain `set` also uses.
import type { Steps } from '@latchkey/scheduler';
import {
  CONFIG_PREFIX,
  isSingleKey,
  key as toKey,
  type Command,
  type Operation,
  type Outcome,
} from '@latchkey/state-machine';
import { bytesOfText, textOfBytes } from '../wire/key-text.js';
import { keepSecrets } from './keep-secrets.js';
import type { SecretParts } from './secret-mask.js';

type Write = Extract<Operation, Command>;
type Written = Extract<Outcome, { readonly type: 'put' | 'transaction' }>;

/**
 * A put that must also write secrets becomes a transaction that starts with it. Returns the same object if nothing changes.
 * @param requestId makes every attempt of a request the same command
 * @param deleted the settings that the enclosing branches of a transaction delete by name
 * @throws WireError
 */
export function* withSecretPuts(
  parts: SecretParts,
  operation: Write,
  requestId?: string,
  deleted: readonly string[] = [],
): Steps<Write> {
  if (operation.type === 'transaction') {
    const given = [...operation.success, ...operation.failure];
    const all: Operation[] = [];
    for (const branch of [operation.success, operation.failure]) {
      const ended = [...deleted, ...branch.flatMap(deletedSetting)];
      for (const each of branch)
        all.push(each.type === 'range' ? each : yield* withSecretPuts(parts, each, requestId, ended));
    }
    if (all.every((each, index) => each === given[index])) return operation;
    const { length } = operation.success;
    return { ...operation, success: all.slice(0, length), failure: all.slice(length) };
  }
  if (operation.type !== 'put' || operation.keepValue || !operation.key.startsWith(CONFIG_PREFIX)) return operation;
  const name = textOfBytes(operation.key.slice(CONFIG_PREFIX.length));
  const { rewrites } = yield* keepSecrets(parts, CONFIG_PREFIX, [
    { key: name, value: operation.value },
    ...deleted.map((key) => ({ key, value: null })),
  ]);
  // The secret would outlive the lease, or end with it. Such an object is stored as given, and its result has a note.
  const isLeased = operation.leaseId !== null || (operation.keepLease && isOnLease(parts, operation.key));
  if (isLeased && rewrites.get(name)?.secret !== true) return operation;
  let own = operation;
  const added: Operation[] = [];
  for (const rewrite of rewrites.values()) {
    const key = toKey(CONFIG_PREFIX + bytesOfText(rewrite.key));
    const value = rewrite.secret ? parts.sealer.seal(key, rewrite.value, requestId) : rewrite.value;
    if (key === operation.key) own = { ...operation, value };
    else added.push({ ...operation, key, value, keepLease: false, expectedModRevision: null, wantPrevious: false });
    yield;
  }
  return added.length === 0 ? own : { type: 'transaction', comparisons: [], success: [own, ...added], failure: [] };
}

export const isOnLease = ({ reader }: SecretParts, key: string): boolean =>
  (reader.get(toKey(key))?.leaseId ?? null) !== null;

const deletedSetting = (operation: Operation): readonly string[] =>
  operation.type === 'delete' && isSingleKey(operation.range) && operation.range.start.startsWith(CONFIG_PREFIX)
    ? [textOfBytes(operation.range.start.slice(CONFIG_PREFIX.length))]
    : [];

/** Turns the outcome of such a transaction back into that of the put which the client sent. */
export function outcomeAsSent(sent: Command | Operation | undefined, outcome: Written): Written {
  if (outcome.type !== 'transaction') return outcome;
  const { responses, succeeded } = outcome;
  if (sent?.type === 'transaction') {
    const branch = succeeded ? sent.success : sent.failure;
    return {
      ...outcome,
      responses: responses.map((each, index) =>
        each.type === 'transaction' ? outcomeAsSent(branch[index], each) : each,
      ),
    };
  }
  const isSetting = sent?.type === 'put' && sent.key.startsWith(CONFIG_PREFIX);
  const isSplit = isSetting && responses.length > 1 && responses.every(({ type }) => type === 'put');
  return isSplit && responses[0]?.type === 'put' ? responses[0] : outcome;
}
