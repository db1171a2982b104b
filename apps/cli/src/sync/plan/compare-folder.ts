import { MAX_SYNC_FOLDER_BYTES, type HiddenSetting, type LayerOverrides } from '@latchkey/contracts';
import { LatchkeyError, planFiles, type PlannedFolder } from '@latchkey/sdk-core';
import type { SettingsFile } from './settings-folder.js';
import { compareOneByOne } from './compare-one-by-one.js';
import { comparedFile, errorOfFile, requestOf, type ComparedFile, type SyncJob } from './sync-job.js';

export type Comparison = {
  readonly files: readonly ComparedFile[];
  /** One file that cannot be read leaves the others' comparisons, which a revert needs. */
  readonly errors: readonly unknown[];
  readonly hidden: readonly HiddenSetting[];
  readonly overrides: LayerOverrides;
  /** How to store all changes at once; null if that is not possible. */
  readonly whole: (Pick<PlannedFolder, 'basis' | 'answers'> & { readonly files: readonly SettingsFile[] }) | null;
};

const NO_OVERRIDES: LayerOverrides = { byHand: [], shadowed: [] };

/** @param check also asks the instances about the end state */
export async function compareFolder(job: SyncJob, check: boolean): Promise<Comparison> {
  const groups = groupsOf(job.files);
  try {
    return groups.length === 1 ? await compareGroup(job, job.files, check) : await compareGroups(job, groups, check);
  } catch (error) {
    if (isRefused(error)) {
      // One file's name, size or namespace fails the whole request, so ask about each.
      const single = await compareOneByOne(job);
      if (single.errors.length > 0) return { ...single, hidden: [], overrides: NO_OVERRIDES, whole: null };
    }
    throw error;
  }
}

const isRefused = (error: unknown): boolean =>
  error instanceof LatchkeyError && ['INVALID_ARGUMENT', 'TOO_LARGE', 'PERMISSION_DENIED'].includes(error.code);

async function compareGroup(job: SyncJob, group: readonly SettingsFile[], check: boolean): Promise<Comparison> {
  const folder = group[0] === job.files[0] && { folder: job.files.map(({ namespace }) => namespace) };
  const planned = await planFiles(job.latchkey, { ...requestOf(job, group), ...folder, check });
  const [files, errors] = [new Array<ComparedFile>(), new Array<unknown>()];
  for (const [at, file] of group.entries()) {
    const result = planned.files[at];
    if (result instanceof LatchkeyError) errors.push(errorOfFile(result, file));
    else if (result !== undefined) files.push(comparedFile(result, file));
  }
  const { hidden, overrides, isAtomic, basis, answers } = planned;
  return { files, errors, hidden, overrides, whole: isAtomic ? { files: group, basis, answers } : null };
}

/** A folder that is too large for one request is still one change if the files that change are not. */
async function compareGroups(
  job: SyncJob,
  groups: readonly (readonly SettingsFile[])[],
  check: boolean,
): Promise<Comparison> {
  const parts: Comparison[] = [];
  for (const group of groups) parts.push(await compareGroup(job, group, false));
  const [files, errors] = [parts.flatMap((each) => each.files), parts.flatMap((each) => each.errors)];
  const hidden = parts.flatMap((each) => each.hidden);
  const [changed, ...more] = groupsOf(files.flatMap(({ file, changes }) => (changes.length > 0 ? file : [])));
  if (changed === undefined || more.length + errors.length > 0)
    return { files, errors, hidden, overrides: joinedOverrides(parts), whole: null };
  const joint = await compareGroup(job, changed, check);
  const isUnchanged = ({ namespace, by }: HiddenSetting): boolean =>
    by.length === 0 && !changed.some((each) => each.namespace === namespace);
  return {
    ...joint,
    overrides: joinedOverrides([...parts, joint]),
    files: files.map((each) => joint.files.find(({ file }) => file === each.file) ?? each),
    hidden: [...hidden.filter(isUnchanged), ...joint.hidden],
  };
}

/** The last comparison of a namespace decides, because it has seen the most changes. */
function joinedOverrides(parts: readonly Comparison[]): LayerOverrides {
  let joined = NO_OVERRIDES;
  for (const { overrides, files } of parts) {
    const isOfOthers = ({ path }: { readonly path: string }): boolean =>
      !files.some(({ file }) => path.startsWith(`${file.namespace}/`));
    const byHand = new Map([...joined.byHand.filter(isOfOthers), ...overrides.byHand].map((each) => [each.path, each]));
    joined = { byHand: [...byHand.values()], shadowed: [...joined.shadowed.filter(isOfOthers), ...overrides.shadowed] };
  }
  return joined;
}

function groupsOf(files: readonly SettingsFile[]): readonly (readonly SettingsFile[])[] {
  const groups: SettingsFile[][] = [];
  let room = -1;
  for (const file of files) {
    const byteCount = file.content.length + (file.schema?.length ?? 0);
    if (byteCount > room) {
      groups.push([]);
      room = MAX_SYNC_FOLDER_BYTES;
    }
    room -= byteCount;
    groups.at(-1)?.push(file);
  }
  return groups;
}
