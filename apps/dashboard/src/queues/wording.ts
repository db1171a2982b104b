/** Locks and elections are the same queues under different names. */
export const WORDING = {
  locks: {
    list: 'Held locks',
    holder: 'Holder',
    holders: 'Holders',
    heldFor: 'Held for',
    waiter: 'Waiter',
    none: 'No locks are held',
    free: 'This lock is free.',
    example: 'latchkey lock nightly -- sleep 60',
  },
  elections: {
    list: 'Running elections',
    holder: 'Leader',
    holders: 'Leader',
    heldFor: 'Leading for',
    waiter: 'Candidate',
    none: 'No elections are running',
    free: 'This election has no leader.',
    example: 'latchkey elect scheduler',
  },
} as const;
