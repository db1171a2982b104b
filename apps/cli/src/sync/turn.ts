// A sync waits for earlier syncs and for running roll-outs, and aborts the roll-outs that its files revert.
import { instanceText } from '@latchkey/text';
import { printable } from '../output/printable.js';
import { compareFolder, type Comparison } from './plan/compare-folder.js';
import { mustWait, type ComparedFile, type SyncJob } from './plan/sync-job.js';
import type { SyncLock } from './sync-lock.js';

const POLL_MS = 250;
/** No namespace has this name. */
const ANY_NAMESPACE = '';

export type Reverted = {
  readonly id: number;
  readonly namespace: string;
  readonly by: string;
  readonly otherAuthor: string | undefined;
};

export const abortWarnings = (reverted: readonly Reverted[]): readonly string[] =>
  reverted.flatMap(({ id, namespace, otherAuthor }) =>
    otherAuthor === undefined
      ? []
      : `this aborts roll-out ${id} of ${namespace}, which ${otherAuthor || 'an unnamed author'} synced; if that is another folder, give each its own --source`,
  );

export type Waiting = {
  readonly lock: SyncLock;
  readonly sleep: (durationMs: number) => Promise<unknown>;
  readonly note: (text: string) => void;
};

/**
 * Compares the files once no earlier sync runs, and no roll-out is in their way. Aborts each roll-out that they revert,
 * also if another file is invalid: otherwise the reverted value would be stored.
 */
export async function compareInTurn(job: SyncJob, waiting: Waiting, aborted: Reverted[]): Promise<Comparison> {
  for (let told = '', isFree = false; ;) {
    const before = await obstacles(job, waiting.lock);
    // A revert must not wait for the answer of a canary that hangs.
    const isClear = before.syncs.length === 0 && before.rollouts.every(([, isOver]) => isOver);
    const comparison = await compareFolder(job, isClear || isFree);
    const { files: compared, errors } = comparison;
    const reverted = revertedIn(compared, before.foreign);
    for (const each of reverted) if (await abortReverted(job, each, waiting)) aborted.push(each);
    if (errors.length > 0) throw errors[0];
    if (reverted.length > 0) continue;
    const awaited = [
      ...before.syncs,
      ...compared
        .filter((each) => mustWait(each, job.isPlain))
        .map(({ file, running }) => `roll-out ${running?.id} of ${file.namespace}`),
    ].join(', ');
    isFree = awaited === '';
    if (isFree && comparison.whole?.answers !== null) return comparison;
    if (isFree) continue;
    if (awaited !== told) waiting.note(printable(`waiting for ${awaited}`));
    told = awaited;
    // A comparison reads every file, so it is repeated only when something has started or ended.
    do await waiting.sleep(POLL_MS);
    while (JSON.stringify(await obstacles(job, waiting.lock)) === JSON.stringify(before));
  }
}

/** The revert of a commit that added a file takes that file away. Its roll-out is reverted too. */
export function revertedIn(compared: readonly ComparedFile[], foreign: readonly string[]): readonly Reverted[] {
  return compared.flatMap(({ file, running, vanished }) => [
    ...(running?.isReverted === true
      ? [{ id: running.id, namespace: file.namespace, by: file.fileName, otherAuthor: running.otherAuthor }]
      : []),
    ...vanished.flatMap(({ namespace, fileName, rolloutId: id, otherAuthor }) =>
      id === null || foreign.includes(namespace) || foreign.includes(ANY_NAMESPACE)
        ? []
        : { id, namespace, by: `the removal of ${fileName}`, otherAuthor },
    ),
  ]);
}

/** `foreign` has the namespaces that running syncs of other folders may write. */
async function obstacles(
  { latchkey, files }: SyncJob,
  lock: SyncLock,
): Promise<{ syncs: string[]; foreign: string[]; rollouts: [id: number, isOver: boolean][] }> {
  const [others, rollouts] = await Promise.all([lock.poll(latchkey), latchkey.rollouts()]);
  return {
    syncs: others
      .filter(({ isAhead }) => isAhead)
      .map(({ instance }) => `an earlier sync, by ${instanceText(instance)}`),
    foreign: others.flatMap(({ namespaces }) =>
      files.some(({ namespace }) => namespaces?.includes(namespace)) ? [] : (namespaces ?? ANY_NAMESPACE),
    ),
    rollouts: rollouts.map(({ id, phase }) => [id, phase === 'promoted' || phase === 'aborted']),
  };
}

/** False if it has ended meanwhile. The next comparison then takes back what it has stored. */
async function abortReverted(job: SyncJob, reverted: Reverted, { note }: Waiting): Promise<boolean> {
  const { id, namespace, by } = reverted;
  const rollout = await job.latchkey.config(namespace).getRollout(id);
  try {
    await rollout?.abort(`reverted by ${by}`);
  } catch (error) {
    if (Object(error).code === 'CONFLICT') return false;
    throw error;
  }
  if (rollout === null) return false;
  note(printable(`aborted roll-out ${rollout.id} of ${namespace}, which ${by} reverts`));
  for (const warning of abortWarnings([reverted])) note(printable(`warning: ${warning}`));
  return true;
}
