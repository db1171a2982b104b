// Syncs of the same namespaces take turns. A lock would need a grant of its own, so each sync labels its session instead, and
// waits for the earlier ones of its identity. For any other, the node refuses a write that was planned before that one's.
import { randomUUID } from 'node:crypto';
import { MAX_LABEL_VALUE_BYTES } from '@latchkey/contracts';
import { instanceText } from '../output/instance-text.js';
import { printable } from '../output/printable.js';
import { compareFolder, type Comparison } from './compare-folder.js';
import { mustWait, type ComparedFile, type SyncJob } from './sync-job.js';

export const TURN_LABEL = 'latchkey/sync';
const POLL_MS = 250;
const TIME_DIGITS = 15;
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
  /** The value of this session's `TURN_LABEL`. */
  readonly turn: string;
  readonly sleep: (durationMs: number) => Promise<unknown>;
  readonly note: (text: string) => void;
};

/** Sorts by the time. A list of namespaces that does not fit is left out, which stands for all. */
export function turnOf(namespaces: readonly string[], nowMs: number): string {
  const start = `${String(Math.floor(nowMs)).padStart(TIME_DIGITS, '0')}-${randomUUID().slice(0, 8)}`;
  const turn = [start, ...namespaces].join('/');
  return Buffer.byteLength(turn) > MAX_LABEL_VALUE_BYTES ? start : turn;
}

/**
 * Compares the files once no earlier sync runs, and no roll-out in a namespace that they change. Aborts each roll-out that they revert,
 * also if another file is invalid: otherwise the reverted value would be stored.
 */
export async function compareInTurn(job: SyncJob, waiting: Waiting, aborted: Reverted[]): Promise<Comparison> {
  for (let told = '', isFree = false; ;) {
    const before = await obstacles(job, waiting.turn);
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
      ...compared.filter(mustWait).map(({ file, running }) => `roll-out ${running?.id} of ${file.namespace}`),
    ].join(', ');
    isFree = awaited === '';
    if (isFree && comparison.whole?.answers !== null) return comparison;
    if (isFree) continue;
    if (awaited !== told) waiting.note(printable(`waiting for ${awaited}`));
    told = awaited;
    // A comparison reads every file, so it is repeated only when something has started or ended.
    do await waiting.sleep(POLL_MS);
    while (JSON.stringify(await obstacles(job, waiting.turn)) === JSON.stringify(before));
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
  turn: string,
): Promise<{ syncs: string[]; foreign: string[]; rollouts: [id: number, isOver: boolean][] }> {
  const namespaces = files.map(({ namespace }) => namespace);
  const [instances, rollouts] = await Promise.all([latchkey.instances(), latchkey.rollouts()]);
  const others = instances.flatMap((instance) => {
    const label = instance.labels[TURN_LABEL];
    if (label === undefined || label === turn) return [];
    const names = label.includes('/') ? label.split('/').slice(1) : [ANY_NAMESPACE];
    return { instance, names, isEarlier: label < turn, isOfFolder: names.some((each) => namespaces.includes(each)) };
  });
  return {
    syncs: others
      .filter(({ names, isEarlier, isOfFolder }) => isEarlier && (isOfFolder || names.includes(ANY_NAMESPACE)))
      .map(({ instance }) => `an earlier sync, by ${instanceText(instance)}`),
    foreign: others.flatMap(({ names, isOfFolder }) => (isOfFolder ? [] : names)),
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
