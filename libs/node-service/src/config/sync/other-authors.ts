// All syncs without a source share one, so only their authors tell two folders apart.
import type { SyncContext, SyncFile } from '@latchkey/contracts';
import { prefixRange } from '@latchkey/state-machine';
import type { RunCall } from '../../call/call.js';
import { textOfBytes } from '../../wire/key-text.js';
import { wireError } from '../../wire/wire-error.js';
import { settingKey } from '../settings/config-command.js';
import type { ConfigParts } from '../commit/config-parts.js';
import { authorOf } from '../planner/replaced-values.js';
import { firstOf } from '../settings/warning-text.js';
import type { Sides } from './key-values.js';
import type { Comparison } from './three-way.js';

type Compared = Pick<Sides, 'own' | 'file'> &
  Pick<Comparison, 'changes'> & { readonly request: SyncFile & SyncContext };

/** Whether an author is another than the caller, and shares the unnamed source with it. */
export function otherAuthors(
  parts: ConfigParts,
  { request, own, file }: Compared,
  call: RunCall,
): (author: string) => boolean {
  if (request.source !== undefined) return () => false;
  // A token that only plans is not the one that will sync. That one has synced the keys which stay in the file.
  const authors = call.guard.may({ permission: 'write', range: prefixRange(settingKey(request.namespace)) })
    ? new Set([authorOf(parts, request, call)])
    : new Set([...own].flatMap(([key, { claim }]) => (file.has(key) ? textOfBytes(claim.author) : [])));
  return (author) => !authors.has(author);
}

/** @throws WireError if the file would delete what another author has synced, unless it takes that over */
export function refuseOthersKeys(parts: ConfigParts, compared: Compared, call: RunCall): void {
  const { changes, own, request } = compared;
  const deleted = [...changes.keys()].filter((key) => changes.get(key) === null && own.has(key));
  if (request.takeOver !== undefined || deleted.length === 0) return;
  // A token that only plans cannot tell who will sync.
  if (!call.guard.may({ permission: 'write', range: prefixRange(settingKey(request.namespace)) })) return;
  const isOther = otherAuthors(parts, compared, call);
  const syncedBy = (key: string): string => textOfBytes(own.get(key)?.claim.author ?? '');
  const keys = deleted.filter((key) => isOther(syncedBy(key)));
  if (keys[0] === undefined) return;
  throw wireError(
    'INVALID_ARGUMENT',
    `this would delete ${firstOf(keys)}, which ${syncedBy(keys[0]) || 'an unnamed author'} synced. If that was from another folder, give each its own --source. If it was from this one, add --take-over`,
    { field: 'source' },
  );
}
