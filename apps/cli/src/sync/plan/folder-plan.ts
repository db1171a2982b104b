// What a sync would do, and whether it may. `config plan` prints this, and `config sync` carries it out.
import { keysAbove, type LayerSetting } from '@latchkey/config/rules';
import type { HiddenSetting, LayerOverrides } from '@latchkey/contracts';
import { LatchkeyError, type InstanceVerdict, type ReaderStatus } from '@latchkey/sdk';
import { effectsOf, type Effects } from '../../effects/effects.js';
import { isWithin, readFleet, reads, settingsOf, type Changes, type Fleet } from '../../effects/fleet.js';
import type { Comparison } from './compare-folder.js';
import { misspellingsOf, placesOf, type Misspelling, type Place } from './misspellings.js';
import { allowedFallbacks } from './settings-folder.js';
import { checkedSteps, type CheckedStep } from './checked-steps.js';
import { mixedViews, type MixedView } from './mixed-views.js';
import type { ComparedFile, SyncJob } from './sync-job.js';
import { variableClashes, type VariableClash } from './variable-clashes.js';
import { hasFailed, mergedVerdicts } from './verdicts.js';

export type FolderPlan = Effects &
  Pick<SyncJob, 'isPlain'> &
  Pick<Comparison, 'whole'> & {
    readonly source: string | null;
    /** The changes are stored under one revision, and not in `steps`. */
    readonly isAtomic: boolean;
    /** The instances accept the end state, but not every step. */
    readonly failsMidway: boolean;
    readonly files: readonly ComparedFile[];
    readonly ignored: readonly string[];
    /** The layers of each kind of live object, earliest first. */
    readonly stacks: readonly (readonly string[])[];
    readonly steps: readonly CheckedStep[];
    readonly instances: readonly InstanceVerdict[];
    /** Namespaces with changes and without a live object. */
    readonly unchecked: readonly string[];
    /** As `namespace/key`: settings of the files that no running instance uses. */
    readonly unused: readonly string[];
    /** As `namespace/key`: keys that are in no file, and override a file's value. */
    readonly overriding: readonly string[];
    /** More such keys, where only one of the two namespaces is this folder's. */
    readonly layerEdits: LayerOverrides['byHand'];
    readonly shadowed: LayerOverrides['shadowed'];
    /** The services that read each namespace whose file has left the folder. */
    readonly stillRead: ReadonlyMap<string, readonly string[]>;
    readonly hidden: readonly HiddenSetting[];
    /** As `namespace/key`: what `--overwrite` names in vain. */
    readonly notOverwritten: readonly string[];
    readonly clashes: readonly VariableClash[];
    /** Its size alone takes several steps, and the job does not allow them. */
    readonly isTooLarge: boolean;
    /** Who would see half of a roll-out, if the job does not allow that. */
    readonly mixed: readonly MixedView[];
    /** The live objects that reject what is stored now. */
    readonly rejecting: readonly ReaderStatus[];
    readonly misspellings: readonly Misspelling[];
    /** Files without settings, which would delete some. */
    readonly emptied: readonly string[];
    /** Warnings about the roll-outs of other authors that the sync aborts. */
    readonly aborts?: readonly string[];
    /** The instances' answers stop the sync, unless it is forced. */
    readonly isObjected: boolean;
    readonly isAccepted: boolean;
  };

/** @param checksStored also asks which of the unchanged settings are unused */
export async function planFolder(
  job: SyncJob,
  comparison: Comparison,
  checksStored: boolean = false,
): Promise<FolderPlan> {
  const { files, whole, hidden } = comparison;
  const changes: Changes = new Map(files.map(({ file, changes: list }) => [file.namespace, list]));
  const fleet = await readFleet(job.latchkey, [...changes.keys()]);
  const { steps, instances, failsMidway } = await askedSteps(job, fleet, comparison);
  const isUnused = unusedBy(fleet, instances);
  const effects = effectsOf(fleet, changes);
  const allowed = job.files.flatMap(allowedFallbacks);
  const misspellings = misspellingsOf(changes, {
    effects: effects.effects,
    verdicts: instances,
    isUnused,
    stacks: fleet.stacks,
  }).filter(({ removed }) => !allowed.some((key) => isWithin(removed.path, key)));
  const emptied = files.filter((each) => each.keyCount === 0 && each.changes.length > 0 && !job.allowEmpty);
  const written = [...changes].flatMap(([namespace, list]) =>
    list.flatMap(({ key: path, type, after: value }) => (type === 'changed' ? { namespace, path, value } : [])),
  );
  const unused = [...placesOf(changes, 'added'), ...written].filter(isUnused);
  for (const file of checksStored ? files : []) unused.push(...(await unusedOfStored(job, fleet, file)));
  const isInConflict = files.some(hasConflict) || hidden.some(isRefusal);
  const isRollout = job.rollout.stages.length > 0;
  const isAtomic = whole !== null && !isRollout;
  const rejecting = fleet.stacks.flatMap(({ readers }) => readers.filter(({ state }) => state === 'rejected'));
  const isObjected = instances.some((each) =>
    job.isPlain ? each.verdict === 'rejected' && !rejecting.some(({ lease }) => lease === each.lease) : hasFailed(each),
  );
  const isTooLarge = !isRollout && whole === null && steps.length > 1 && !job.allowSteps;
  const mixed = isRollout && !job.allowSteps ? mixedViews(fleet, steps) : [];
  // A roll-out would abort.
  const isForced = job.context.force === true && !(isRollout && isObjected);
  const isDoubted = isObjected || mixed.length > 0 || misspellings.some(({ isRefused }) => isRefused);
  return {
    ...effects,
    whole,
    source: job.context.source ?? null,
    isAtomic,
    isPlain: job.isPlain,
    failsMidway,
    files,
    ignored: job.ignored,
    stacks: fleet.stacks.map(({ namespaces }) => namespaces),
    steps,
    instances,
    unchecked: [...changes.keys()].filter((each) => changes.get(each)?.length !== 0 && !isRead(fleet, each)),
    unused: [...new Set(unused.map(({ namespace, path }) => `${namespace}/${path}`))],
    ...overridesOf(comparison, await overridingKeys(job, fleet, files), checksStored),
    stillRead: await readersOfVanished(job, files),
    hidden,
    notOverwritten: files.flatMap((file) => notOverwritten(job, file)),
    clashes: variableClashes(fleet, changes),
    isTooLarge,
    mixed,
    rejecting,
    isObjected,
    misspellings,
    emptied: emptied.map(({ file }) => file.fileName),
    isAccepted: !isInConflict && !isTooLarge && (isForced || !isDoubted) && emptied.length === 0,
  };
}

function overridesOf(
  { overrides }: Comparison,
  overriding: readonly string[],
  checksStored: boolean,
): Pick<FolderPlan, 'overriding' | 'layerEdits' | 'shadowed'> {
  const { byHand, shadowed } = overrides;
  const known = new Set(overriding);
  return {
    overriding,
    layerEdits: byHand.filter(({ path }) => !known.has(path)),
    shadowed: shadowed.filter(({ isChanged }) => checksStored || isChanged),
  };
}

async function readersOfVanished(
  { latchkey }: SyncJob,
  files: readonly ComparedFile[],
): Promise<FolderPlan['stillRead']> {
  const services = new Map<string, readonly string[]>();
  for (const { namespace } of files.flatMap(({ vanished }) => vanished)) {
    const { instances } = await latchkey.config(namespace).status();
    if (instances.length > 0) services.set(namespace, [...new Set(instances.map(({ name }) => name))]);
  }
  return services;
}

/** Steps are checked only if there will be some, and the end state has passed. */
async function askedSteps(
  job: SyncJob,
  fleet: Fleet,
  { files, whole }: Comparison,
): Promise<Pick<FolderPlan, 'steps' | 'instances' | 'failsMidway'>> {
  const ofEnd = whole?.answers && mergedVerdicts(whole.answers.instances);
  if (ofEnd && (job.rollout.stages.length === 0 || ofEnd.some(hasFailed)))
    return { steps: [], instances: ofEnd, failsMidway: false };
  const steps = await checkedSteps(job, fleet, files);
  const ofSteps = steps.flatMap(({ verdicts }) => verdicts);
  if (!ofEnd) return { steps, instances: mergedVerdicts(ofSteps), failsMidway: false };
  const failsMidway = ofSteps.some(({ verdict }) => verdict === 'rejected');
  return { steps, instances: mergedVerdicts([...ofEnd, ...ofSteps.filter(hasFailed)]), failsMidway };
}

export const isRefusal = ({ by, kind }: HiddenSetting): boolean => by.length > 0 && kind !== 'unsynced';

function notOverwritten({ overwrite }: SyncJob, { file: { namespace }, changes }: ComparedFile): readonly string[] {
  const named = overwrite.get(namespace) ?? [];
  const unmatched = named === true ? [] : named.filter((path) => !changes.some(({ key }) => isWithin(key, path)));
  return unmatched.map((path) => `${namespace}/${path}`);
}

export const hasConflict = ({ edits }: ComparedFile): boolean => edits.some(({ state }) => state === 'conflict');

/** Whether anything stored differs from the files. */
export const hasDrift = ({ files, overriding }: FolderPlan): boolean =>
  overriding.length > 0 ||
  files.some(({ vanished }) => vanished.some(({ hasSettings }) => hasSettings)) ||
  files.some(({ remarks }) => remarks.some(({ code }) => code === 'EDIT_BREAKS_SCHEMA')) ||
  files.some(
    ({ changes, edits }) => changes.length > 0 || edits.some(({ state }) => state !== 'extra' && state !== 'dropped'),
  );

export const hasUndoneDeletion = ({ files }: FolderPlan): boolean =>
  files.some(({ edits }) => edits.some(({ undoesDeletion }) => undoesDeletion));

const isRead = ({ stacks }: Fleet, namespace: string): boolean =>
  stacks.some(({ namespaces }) => namespaces.includes(namespace));

/** It takes evidence: the namespace has live objects, and each either does not read the place, or has said that it drops it. */
function unusedBy({ stacks }: Fleet, verdicts: readonly InstanceVerdict[]): (place: Place) => boolean {
  const dropped = new Map(verdicts.map(({ lease, unused }) => [lease, unused]));
  return ({ namespace, path }) => {
    const own = stacks.filter(({ namespaces }) => namespaces.includes(namespace));
    const isUsed = own.some(({ readers }) =>
      readers.some((each) => reads(each, path) && !dropped.get(each.lease)?.some((key) => isWithin(path, key))),
    );
    return own.length > 0 && !isUsed;
  };
}

/** Instances are asked only about written keys, so this plans to write the stored values again. */
async function unusedOfStored(job: SyncJob, fleet: Fleet, compared: ComparedFile): Promise<readonly Place[]> {
  const { namespace } = compared.file;
  const others = new Set([...compared.edits, ...compared.changes].map(({ key }) => key));
  const settings = (fleet.layers.get(namespace) ?? []).filter(({ key, secret }) => !secret && !others.has(key));
  const ask = async (some: readonly LayerSetting[]): Promise<readonly Place[]> => {
    try {
      const writes = some.map(({ key, value }) => ({ key, value }));
      const { instances } = await job.latchkey.config(namespace).plan(writes);
      const keys = new Set(writes.map(({ key }) => key));
      const fields = instances.flatMap(({ unused }) => unused).filter((path) => !keys.has(path));
      return [...keys, ...fields].map((path) => ({ namespace, path, value: null })).filter(unusedBy(fleet, instances));
    } catch (error) {
      if (!(error instanceof LatchkeyError) || error.code !== 'TOO_LARGE' || some.length === 1) throw error;
      const half = some.length >>> 1;
      return [...(await ask(some.slice(0, half))), ...(await ask(some.slice(half)))];
    }
  };
  return settings.length === 0 ? [] : ask(settings);
}

/** Those that lie at, above or below a file's key, in the same layer or a later one. */
async function overridingKeys(job: SyncJob, fleet: Fleet, files: readonly ComparedFile[]): Promise<readonly string[]> {
  const extraOf = ({ edits }: ComparedFile): string[] =>
    edits.flatMap(({ key, state }) => (state === 'extra' ? key : []));
  const overriding: string[] = [];
  for (const compared of files.filter((each) => extraOf(each).length > 0)) {
    const { namespace } = compared.file;
    const earlier = fleet.stacks.flatMap(({ namespaces }) => namespaces.slice(0, namespaces.indexOf(namespace) + 1));
    const [keys, folders] = [new Set<string>(), new Set<string>()];
    for (const layer of files.filter((each) => each === compared || earlier.includes(each.file.namespace))) {
      const extra = new Set(extraOf(layer));
      const settings = fleet.layers.get(layer.file.namespace) ?? (await settingsOf(job.latchkey, layer.file.namespace));
      for (const { key } of settings.filter((each) => !extra.has(each.key) && !each.secret)) {
        keys.add(key);
        for (const above of layer === compared ? [] : keysAbove(key)) folders.add(above);
      }
    }
    const overrides = (key: string): boolean =>
      folders.has(key) || [key, ...keysAbove(key)].some((each) => keys.has(each));
    overriding.push(
      ...extraOf(compared)
        .filter(overrides)
        .map((key) => `${namespace}/${key}`),
    );
  }
  return overriding;
}
