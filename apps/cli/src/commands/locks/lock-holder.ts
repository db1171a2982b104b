import type { WireLock } from '@latchkey/contracts';
import { LockHeldError, type Latchkey } from '@latchkey/sdk';
import { formatDuration, instanceText } from '@latchkey/text';
import type { Output } from '../../output/output.js';
import { printable } from '../../output/printable.js';
import { timedText } from './timed-text.js';

const REPORT_HOLDER_AFTER_MS = 1_000;

type Holder = WireLock['holders'][number];

/** Prints who holds the lock if the wait for it lasts. @returns cancels the note */
export function noteHolderLater(latchkey: Latchkey, names: readonly string[], output: Output): () => void {
  let isCancelled = false;
  const note = async (): Promise<void> => {
    const { name, holder } = await firstHeld(latchkey, names);
    if (!isCancelled && holder !== null) output.note(printable(`latchkey: waiting for ${name}, ${heldBy(holder)}`));
  };
  const timer = setTimeout(() => void note(), REPORT_HOLDER_AFTER_MS);
  return () => {
    isCancelled = true;
    clearTimeout(timer);
  };
}

/** Rethrows a failed acquisition, adding the lock's name and holder to a refusal. */
export async function rethrowWithHolder(error: unknown, latchkey: Latchkey, names: readonly string[]): Promise<never> {
  if (!(error instanceof LockHeldError)) throw error;
  // The wire contract of both codes.
  const told = error.holder as Holder | null;
  const { name, holder } =
    told !== null && names.length === 1 ? { name: names[0], holder: told } : await firstHeld(latchkey, names);
  const code = error.code === 'LOCK_HELD' ? 'LOCK_HELD' : 'LOCK_WAIT_TIMEOUT';
  const subject = code === 'LOCK_HELD' ? `lock ${name} is` : `timed out waiting for lock ${name},`;
  throw new LockHeldError(`${subject} ${heldBy(holder)}`, { code, details: { ...error.details, name, holder } });
}

async function firstHeld(
  latchkey: Latchkey,
  names: readonly string[],
): Promise<{ readonly name: string; readonly holder: Holder | null }> {
  const locks = await Promise.all(names.map(async (name) => ({ name, holder: await currentHolder(latchkey, name) })));
  return locks.find(({ holder }) => holder !== null) ?? { name: names.join(', '), holder: null };
}

function currentHolder(latchkey: Latchkey, name: string): Promise<Holder | null> {
  return latchkey
    .lock(name)
    .inspect()
    .then(
      ({ holders }) => holders[0] ?? null,
      () => null,
    );
}

function heldBy(holder: Holder | null): string {
  if (holder === null) return 'held by another client';
  const who = holder.owner === null ? `lease ${holder.holdId ?? holder.lease}` : JSON.stringify(holder.owner);
  const { instance = null } = holder;
  const where = instance === null ? '' : ` (${instanceText(instance)})`;
  const since = formatDuration(holder.sinceMs);
  if (holder.delayed === true) return `in its lock delay after ${who} expired ${since} ago${where}`;
  return `held by ${who} for ${since}${timedText(holder)}${where}`;
}
