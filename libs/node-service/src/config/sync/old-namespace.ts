import type { ConfigNote } from '@latchkey/contracts';
import type { Steps } from '@latchkey/scheduler';
import { prefixRange, type StateReader } from '@latchkey/state-machine';
import type { Guard } from '../../auth/principal.js';
import { lastInstanceOf } from '../../wire/wire-instance.js';
import { namespaceOfPrefix } from '../readers/wire-rollout.js';
import { bytesOfText } from '../../wire/key-text.js';
import { settingKey } from '../settings/config-command.js';
import { firstOf } from '../settings/warning-text.js';
import type { Compared } from './compare-file.js';

/**
 * Nothing ties a folder of the unnamed source to its past once all of its files are renamed, so it has no vanished files. This
 * says where services read the keys of a file that has no reader.
 */
export function* oldNamespaceNotes(
  reader: StateReader,
  { request, file }: Compared,
  may: Guard['may'],
): Steps<readonly ConfigNote[]> {
  const { folder, source, namespace, fileName } = request;
  const servicesOf = (prefix: string): readonly string[] =>
    Array.from(
      reader.readers.inNamespace(prefix),
      ({ leaseId }) => lastInstanceOf(reader, leaseId)?.name || 'a service',
    );
  const isNew = folder?.every((each) => !reader.syncRecords.has(settingKey(each))) === true;
  if (!isNew || source !== undefined || servicesOf(settingKey(namespace)).length > 0) return [];
  const names = Array.from(file.keys(), bytesOfText);
  const found: { readonly prefix: string; readonly sharedCount: number }[] = [];
  for (const [prefix, { claims }] of reader.syncRecords) {
    yield;
    if (!may({ permission: 'read', range: prefixRange(prefix) }) || servicesOf(prefix).length === 0) continue;
    const sharedCount = names.filter((name) => claims.get(name)?.some((claim) => claim.source === '')).length;
    if (sharedCount > 0) found.push({ prefix, sharedCount });
  }
  const old = found
    .sort((one, other) => other.sharedCount - one.sharedCount)
    .map(
      ({ prefix }) => `${firstOf(new Set(servicesOf(prefix)))} still reads the namespace ${namespaceOfPrefix(prefix)}`,
    );
  const message = `${fileName} starts the namespace ${namespace}, which no running instance reads; ${firstOf(old)}, with keys of the same names. If you renamed the file, rename it back, or change the service's namespace too`;
  return old.length === 0 ? [] : [{ code: 'OLD_NAMESPACE', keys: [], message }];
}
