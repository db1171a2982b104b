import type { Precondition } from '@latchkey/contracts';

/** HTTP takes these from a write's headers, and Socket.IO from its message. */
export type WriteOptions = {
  readonly precondition: Precondition | undefined;
  readonly idempotencyKey: string | undefined;
};

/** The revision of a missing key, and the fencing token of a free lock. */
export const ABSENT = 0;

export const atRevision = (revision: number | undefined): Precondition | undefined =>
  revision === undefined ? undefined : { type: 'oneOf', revisions: [revision] };

export const allows = ({ type, revisions }: Precondition, revision: number): boolean =>
  revisions.includes(revision) === (type === 'oneOf');
