import type { ClientRequest } from '@latchkey/contracts';
import { waitFor } from '../../../support/wait-for.js';
import type { Caller } from '../caller.js';
import { times } from '../limit-case.js';
import { keyOf } from '../sample-data.js';
import { WireRefusal, type WireClient } from '../wire-client.js';

/** Of the smallest keys, so many fill the default quota. */
export const QUOTA_KEYS = 1_000_000;
export const FRAME_REQUESTS = 1_024;
export const DAY_MS = 24 * 60 * 60 * 1_000;
export const ONE_BYTE = Buffer.from('1');
const EFFECT_LIMIT_MS = 120_000;
const KEYS_PER_TRANSACTION = 125;
const TRANSACTIONS_PER_FRAME = 16;

export const grantLease = async (wire: WireClient, ttlMs: number = DAY_MS): Promise<string> =>
  (await wire.ask({ op: 'leaseGrant', ttlMs })).id;

export const leaseIdOf = (index: number): string => (2 ** 48 + index).toString(16).padStart(16, '0');

/** Puts `k/0000000` and so on in few revisions, which is faster than one for each. */
export function fillKeys(wire: WireClient, count: number, lease?: string): Promise<void> {
  const attached = lease === undefined ? {} : { lease };
  const transactionOf = (index: number): ClientRequest => {
    const first = index * KEYS_PER_TRANSACTION;
    const success = times(Math.min(KEYS_PER_TRANSACTION, count - first), (offset) => ({
      op: 'put' as const,
      key: keyOf('k/', first + offset),
      value: ONE_BYTE,
      ...attached,
    }));
    return { op: 'txn', compare: [], success, failure: [] };
  };
  return wire.askMany(Math.ceil(count / KEYS_PER_TRANSACTION), transactionOf, TRANSACTIONS_PER_FRAME);
}

/** @throws Error if a case did less than it claims to measure */
export function expectCount(what: string, actual: number | undefined, expected: number): void {
  if (actual !== expected) throw new Error(`${actual} ${what}, not ${expected}`);
}

type Usage = { readonly keyCount: number; readonly dataBytes: number };

const usageOf = async (caller: Caller): Promise<Usage> => (await caller.http<{ quota: Usage }>('GET /v1/status')).quota;

export const keyCountOf = async (caller: Caller): Promise<number> => (await usageOf(caller)).keyCount;

/** Waits for the effect of a request. Three nodes that share a busy machine may need longer than its 10 s for the largest ones. */
export async function untilRemoved(
  caller: Caller,
  request: Promise<unknown> | null,
  isDone: (usage: Usage) => boolean = ({ keyCount }) => keyCount === 0,
): Promise<void> {
  await request?.catch((error: unknown) => {
    if (!(error instanceof WireRefusal && error.body.code === 'OUTCOME_UNKNOWN')) throw error;
  });
  await waitFor('the data to be removed', async () => (isDone(await usageOf(caller)) ? true : null), EFFECT_LIMIT_MS);
}
