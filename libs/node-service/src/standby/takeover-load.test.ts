import type { StorePreview } from '@latchkey/replica';
import { expect, it } from 'vitest';
import { loadForTakeover, type TakeoverSteps } from './takeover-load.js';

const REPLAYING = { phase: 'running', storeTrouble: null, membership: { voters: ['n1'] } };

type Story = Partial<{ allows: boolean; hasLeases: boolean; fails: string; isStopped: boolean; status: object }>;

/** Lists the steps of a load whose node catches up during its second pause. */
async function stepsOf({
  allows = true,
  hasLeases = true,
  fails,
  isStopped = false,
  status,
}: Story): Promise<string[]> {
  const calls: string[] = [];
  const step = async (name: string): Promise<void> => {
    await Promise.resolve();
    calls.push(name);
    if (name === fails) throw new Error('failed');
  };
  const node = { hasCaughtUp: false, replica: { status: () => ({ ...REPLAYING, ...status }) } };
  const early = {
    loading: null as object | null,
    begin: () => step('begin').then(() => (early.loading = hasLeases ? {} : null)),
    headStart: (busyMs: number) => step(`headStart ${busyMs}`),
    end: () => calls.push('end'),
  };
  const steps: TakeoverSteps = {
    prepare: (onLeasesKept) => onLeasesKept({} as StorePreview).then(() => step('prepared')),
    allowsRenewals: () => allows,
    setRenewing: (isRenewing) => calls.push(`renewing ${isRenewing}`),
    busyMs: () => 100 + 30 * calls.length,
    start: () => step('start'),
    isStopped: () => isStopped,
    sleep: () => step('sleep').then(() => void (node.hasCaughtUp = calls.at(-2) === 'sleep')),
  };
  await loadForTakeover({ node, early } as never, steps).catch(() => calls.push('thrown'));
  return calls;
}

const [RENEWALS, END] = ['begin, renewing true, headStart 60', 'renewing false, end'];

it.each<[Story, string]>([
  [{}, `${RENEWALS}, prepared, start, sleep, sleep, ${END}`],
  [{ allows: false, status: { phase: 'admitting' } }, `prepared, start, sleep, sleep, ${END}`],
  [{ hasLeases: false, isStopped: true }, `begin, prepared, start, ${END}`],
  [{ fails: 'prepared' }, `${RENEWALS}, prepared, ${END}, thrown`],
  [{ fails: 'start' }, `${RENEWALS}, prepared, start, ${END}, thrown`],
  [{ allows: false, status: { phase: 'failed' } }, `prepared, start, ${END}`],
  [{ allows: false, status: { storeTrouble: 'away' } }, `prepared, start, ${END}`],
  [{ allows: false, status: { membership: { voters: ['n1', 'n2'] } } }, `prepared, start, ${END}`],
])('renews leases during a takeover, and no longer, with %j', async (story, expected) => {
  expect((await stepsOf(story)).join(', ')).toBe(expected);
});
