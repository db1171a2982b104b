import type { SentRequest } from '@latchkey/contracts';
import { BEHAVIOURS, leaseNeed, type CommandOrigin, type LeaseId, type Need } from '@latchkey/state-machine';

export type RequestOrigin =
  | { readonly type: 'none' }
  | { readonly type: 'session'; readonly leaseId: LeaseId; readonly acknowledgedThrough: number }
  | { readonly type: 'idempotencyKey'; readonly idempotencyKey: string };

type Write = { readonly id: number; readonly request: SentRequest };

export const needsOfOrigin = (origin: RequestOrigin): Need[] =>
  origin.type === 'session' ? [leaseNeed(origin.leaseId)] : [];

const followsAnother = ({ request }: Write): boolean => request.follows !== undefined;

export function commandOrigin(origin: RequestOrigin, writes: readonly Write[], clusterVersion: number): CommandOrigin {
  if (origin.type !== 'session') return origin;
  const { type, leaseId, acknowledgedThrough } = origin;
  const sequences = writes.map(({ id }) => id);
  if (clusterVersion < BEHAVIOURS.release2 || !writes.some(followsAnother))
    return { type, leaseId, acknowledgedThrough, sequences };
  return { type, leaseId, acknowledgedThrough, sequences, follows: writes.map(({ request }) => request.follows ?? 0) };
}
