// The request behind `latchkey config sync`. It is not public: a sync is a sequence of these, which the CLI orders.
import type { HandEdit, RequestOf, ResultOf } from '@latchkey/contracts';
import { CORES } from '../client-internals.js';
import type { ReviewedDiff } from './config-changes.js';
import { settingValue } from './config-entry.js';
import { callOptions, reviewedDiff } from './config-writer.js';
import type { StartedRollout } from './rollouts/rollout.js';

/** `file`, `stored` and `base` are undefined where the key does not exist. */
export type SettingEdit = HandEdit<unknown> & { readonly secret?: true };

export type SyncedFile = ReviewedDiff &
  StartedRollout &
  Pick<ResultOf<'configSync'>, 'keyCount' | 'adoptionCount' | 'syncRevision' | 'running' | 'vanished'> & {
    readonly edits: readonly SettingEdit[];
  };

export async function syncFile(client: object, request: RequestOf<'configSync'>): Promise<SyncedFile> {
  const parts = CORES.get(client)?.config;
  if (parts === undefined) throw new TypeError('syncFile needs a client of Latchkey');
  const result = await parts.requests.call({ ...request, op: 'configSync' }, callOptions(parts, request));
  const { keyCount, adoptionCount, syncRevision, running, vanished } = result;
  const edits = result.edits.map((edit): SettingEdit => {
    const [file, stored, base] = [edit.file, edit.stored, edit.base].map((value) => value && settingValue({ value }));
    return {
      ...edit,
      file: file?.value,
      stored: stored?.value,
      base: base?.value,
      ...(stored?.secret && { secret: true }),
    };
  });
  const diff = reviewedDiff({ ...parts, namespace: request.namespace }, request, result);
  return { ...diff, edits, keyCount, adoptionCount, syncRevision, running, vanished };
}
