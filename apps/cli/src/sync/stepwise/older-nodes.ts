// A node of 0.5 compares one file at a time, so the CLI looks across the layers that its token can read.
import { hiddenSettingsAtOnce, isOverwritten, type Guarded } from '@latchkey/config/rules';
import type { HiddenSetting } from '@latchkey/contracts';
import { servicesAt, type Fleet } from '../../effects/fleet.js';
import type { SettingsFile } from '../settings-folder.js';
import { callSync, type ComparedFile, type SyncJob } from '../sync-job.js';

type Protected = Guarded & Omit<HiddenSetting, 'by' | 'services'> & { readonly isKept: boolean };

/** A node runs 16 such requests at once, for all of its clients. */
const MAX_PARALLEL_FILES = 4;

export async function compareOneByOne(job: SyncJob): Promise<{ files: ComparedFile[]; errors: unknown[] }> {
  const outcomes: PromiseSettledResult<ComparedFile>[] = [];
  const folder = job.files.map(({ namespace }) => namespace);
  const compare = (file: SettingsFile): Promise<ComparedFile> =>
    callSync(job, file, { dryRun: true, ...(file === job.files[0] && { folder }) });
  for (let at = 0; at < job.files.length; at += MAX_PARALLEL_FILES)
    outcomes.push(...(await Promise.allSettled(job.files.slice(at, at + MAX_PARALLEL_FILES).map(compare))));
  return {
    files: outcomes.flatMap((each) => (each.status === 'fulfilled' ? each.value : [])),
    errors: outcomes.flatMap((each): unknown => (each.status === 'rejected' ? each.reason : [])),
  };
}

export function hiddenInFleet(job: SyncJob, fleet: Fleet, files: readonly ComparedFile[]): readonly HiddenSetting[] {
  return fleet.stacks.flatMap((stack) => {
    const { namespaces } = stack;
    const own = files.filter(({ file }) => namespaces.includes(file.namespace));
    const settings = namespaces.flatMap((each) => fleet.layers.get(each) ?? []);
    const changes = own.flatMap(({ file: { namespace }, changes: list }) =>
      list.map(({ key, type, after }) => ({ namespace, key, value: type === 'removed' ? undefined : after })),
    );
    const secrets = settings
      .filter(({ secret }) => secret)
      .map((each): Protected => ({
        ...each,
        kind: 'secret',
        author: '',
        comment: '',
        updatedAtMs: null,
        isKept: false,
      }));
    const all = [...secrets, ...own.flatMap((file) => editsOf(fleet, file))];
    return hiddenSettingsAtOnce({ namespaces, settings, changes }, all).flatMap(({ guarded, by: causes }) => {
      const by = causes.flatMap(({ namespace, key }) => {
        const named = job.overwrite.get(namespace);
        const isAllowed = isOverwritten(named === true || new Set(named), key, guarded.secret ? 'key' : 'nothing');
        return isAllowed || namespace === guarded.namespace ? [] : `${namespace}/${key}`;
      });
      const services = servicesAt(stack, guarded.key);
      return services.length > 0 && (by.length > 0 || guarded.isKept) ? { ...guarded, by, services } : [];
    });
  });
}

function editsOf({ layers }: Fleet, { file: { namespace }, edits }: ComparedFile): readonly Protected[] {
  const stored = new Map(layers.get(namespace)?.map(({ key, value }) => [key, value]));
  return edits
    .filter(({ state, secret }) => state !== 'conflict' && state !== 'overwritten' && !secret)
    .map((edit) => ({
      ...edit,
      namespace,
      value: stored.get(edit.key),
      kind: stored.has(edit.key) ? 'edit' : 'deletion',
      isKept: edit.state === 'kept',
      isDropped: edit.state === 'dropped',
    }));
}
