import type { ResultOf } from '@latchkey/contracts';
import { schedulerOf, type Steps } from '@latchkey/scheduler';
import {
  CONFIG_PREFIX,
  type StateReader,
  type ConfigChangeCommand,
  type Key,
  type CommandOrigin,
} from '@latchkey/state-machine';
import { commit, untilUndisturbed, type ConfigParts } from '../commit/config-parts.js';
import { currentKeys, keysWithHistory } from '../../kv/pages.js';
import { mayReturn, type Standbys } from '../../ports/standbys.js';
import { WireError, wireError } from '../../wire/wire-error.js';
import { whyKeyIsMissing } from '../../cluster/encryption/key-agreement.js';
import { isMaskJson, keyIdOf, settingPath } from '../../cluster/encryption/secret-sealer.js';

/** How the history's comment on a re-encrypted version starts. */
export const REENCRYPTION_COMMENT = 're-encrypted with key ';

const MAX_BATCH_SECRETS = 500;
const MAX_BATCH_BYTES = 512 * 1024;
const MAX_LISTED_SKIPS = 100;

type Batch = { readonly writes: ConfigChangeCommand['writes']; readonly more: boolean; readonly skipped: string[] };

/** Which encryption keys the node has, and which the stored secrets need. */
export const keysInUse = async (parts: ConfigParts): Promise<ResultOf<'secretKeys'>> =>
  schedulerOf(parts.clock).share(countUses(parts));

function* countUses({ reader, sealer }: ConfigParts): Steps<ResultOf<'secretKeys'>> {
  const uses = new Map(sealer.keyIds.map((id) => [id, { id, loaded: true, current: 0, history: 0 }]));
  const count = (value: Uint8Array | null, kind: 'current' | 'history'): void => {
    const id = value === null ? null : keyIdOf(value);
    if (id === null) return;
    const use = uses.get(id) ?? { id, loaded: false, current: 0, history: 0 };
    use[kind] += 1;
    uses.set(id, use);
  };
  for (const key of allSettingKeys(reader)) {
    yield;
    const current = reader.get(key);
    count(current?.value ?? null, 'current');
    for (const { value, modRevision } of reader.configHistory.versions(key))
      if (modRevision !== current?.modRevision) count(value, 'history');
  }
  // A roll-out may make these current at any time.
  for (const { candidate } of reader.rollouts.running.values())
    for (const value of candidate.values()) count(value, 'current');
  return { nodeId: sealer.nodeId, activeKeyId: sealer.keyIds[0] ?? null, encryptionKeys: [...uses.values()] };
}

/**
 * Encrypts one batch of secrets with the active key. A repeated call is safe: it takes the next batch, if there is one.
 * @throws WireError
 */
export function reencrypt(parts: ConfigParts, origin: CommandOrigin): Promise<ResultOf<'secretReencrypt'>> {
  const keyId = parts.sealer.activeKeyId();
  const note = { author: '', comment: REENCRYPTION_COMMENT + keyId };
  return untilUndisturbed(async () => {
    if (parts.sealer.standbys !== undefined) await requireSharedKey(parts.sealer.standbys, keyId);
    const { writes, more, skipped } = await schedulerOf(parts.clock).share(nextBatch(parts, keyId));
    const change = { ...note, prefix: CONFIG_PREFIX, writes, lock: null, basis: null, requestHash: '' };
    // The values stay the same. One that an earlier release let past its schema must not stop the rotation.
    const checked = {
      type: 'schemaChecked',
      schemaRevision: parts.reader.configSchemas.revision,
      verdict: 'valid',
    } as const;
    try {
      if (writes.length > 0) await commit(parts, { ...checked, command: { type: 'configChange', ...change } }, origin);
    } catch (error) {
      if (error instanceof WireError && error.body.code === 'REVISION_MISMATCH') return null;
      throw error;
    }
    return { reencrypted: writes.length, more, skipped: skipped.slice(0, MAX_LISTED_SKIPS) };
  });
}

/** A client cannot compare the keys through the endpoints, because the active process answers for all. @throws WireError */
async function requireSharedKey(standbys: Standbys, keyId: string): Promise<void> {
  if (!(await standbys.refresh())) throw wireError('UNAVAILABLE', 'the keys of the standbys cannot be checked');
  const processes = standbys.processes().filter(mayReturn);
  const active = processes.find(({ isSelf }) => isSelf)?.build.keys?.[0];
  for (const { name, build } of processes) {
    const cause = whyKeyIsMissing(build.keys, active);
    if (cause === null) continue;
    const message = `${name} ${cause}, so it could read no secret after a takeover; restart it with the same keys, or wait until it is no longer listed`;
    throw wireError('SECRET_UNAVAILABLE', message, { reason: 'unknownKey', keyId });
  }
}

function* nextBatch({ reader, sealer }: ConfigParts, activeKeyId: string): Steps<Batch> {
  const writes: Batch['writes'][number][] = [];
  const skipped: string[] = [];
  let byteCount = 0;
  for (const key of allSettingKeys(reader)) {
    yield;
    const record = reader.get(key);
    if (record === null || (keyIdOf(record.value) ?? activeKeyId) === activeKeyId) continue;
    if (writes.length === MAX_BATCH_SECRETS || byteCount > MAX_BATCH_BYTES) return { writes, more: true, skipped };
    const plain = sealer.open(key, record.value);
    if (plain instanceof WireError) skipped.push(plain.message);
    else if (isMaskJson(plain)) skipped.push(`${settingPath(key)} holds only a mask; set or delete it`);
    else if (record.leaseId !== null) skipped.push(`${settingPath(key)} is attached to a lease`);
    else {
      const value = sealer.seal(key, plain);
      writes.push({ name: key.slice(CONFIG_PREFIX.length), value, expectedModRevision: record.modRevision });
      byteCount += key.length + value.length;
    }
  }
  return { writes, more: false, skipped };
}

/** The keys of all settings in all namespaces, including deleted ones. */
function* allSettingKeys(reader: StateReader): IterableIterator<Key> {
  const current = currentKeys(reader, CONFIG_PREFIX);
  let next = current.next();
  for (const key of keysWithHistory(reader, CONFIG_PREFIX)) {
    for (; next.done !== true && next.value <= key; next = current.next()) if (next.value < key) yield next.value;
    yield key;
  }
  for (; next.done !== true; next = current.next()) yield next.value;
}
