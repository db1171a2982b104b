import { expect, it } from 'vitest';
import type { Command } from '../commands.js';
import { enter, evict, grant, lease, leave, revoke } from '../test-support/commands.js';
import { expire, lockEnter, lockLeave, timedEnter } from '../test-support/lock-commands.js';
import { TestMachine } from '../test-support/test-machine.js';

const leaseId = lease(1);
const TOKEN = { type: 'authIssue', ttlMs: 0, node: '', force: false } as const;

/** `owner` has lease 1. It and `other` may take the lock `a`. A `node` has no credential. */
function isAllowed(who: string, command: Command): boolean {
  const machine = new TestMachine();
  const grants = [{ permission: 'lock', resource: 'lock', name: 'a' }] as const;
  machine.run({ type: 'authRole', step: 'create', name: 'locker', grants, force: false });
  for (const identity of ['owner', 'other'])
    machine.run({ ...TOKEN, reason: 'create', credential: `t:${identity}`, identity, roles: ['locker'] });
  machine.run({ ...TOKEN, reason: 'enable', credential: 't:admin', identity: 'admin', roles: ['admin'] });
  machine.apply({ type: 'none', credential: 't:owner' }, [grant(1)]);
  const { outcomes } =
    who === 'node' ? machine.run(command) : machine.apply({ type: 'none', credential: `t:${who}` }, [command]);
  return !outcomes.some((each) => 'code' in each && ['PERMISSION_DENIED', 'UNAUTHENTICATED'].includes(each.code));
}

it.each<readonly [what: string, allowed: readonly string[], command: Command]>([
  ['take a plain lock', ['owner'], enter('a', 1)],
  ['take a lock', ['owner'], lockEnter('a', 1)],
  ['take a timed lock', ['owner'], timedEnter('a', 1, 11)],
  ['take a plain lock outside the role', [], enter('b', 1)],
  ['take two locks, one outside the role', [], lockEnter('a b', 1)],
  ['release a plain lock outside the role', ['owner'], leave('b', 1)],
  ['release a lock outside the role', ['owner'], lockLeave('b', 1)],
  ['release a lock at its limit', ['owner'], { type: 'lockOverrun', name: 'a', leaseId, caller: undefined }],
  ['end a plain wait', ['owner', 'node'], leave('a', 1, true)],
  ['end a wait', ['owner', 'node'], lockLeave('a', 1, 'c', true)],
  ['end a timed hold', ['owner'], { type: 'timedEnd', leaseId }],
  ['force a release', [], evict('a')],
  ['repeat the grant of the lease', ['owner'], grant(1)],
  ['revoke the lease', ['owner'], revoke(1)],
  ['change its TTL', ['owner'], { type: 'leaseRetime', leaseId, ttlMs: 500, unchangedSince: null }],
  ['expire it', ['node'], expire(leaseId)],
  ['checkpoint it', ['node'], { type: 'leaseCheckpoint', leaseId, remainingTtlMs: 1, lessorTerm: 1 }],
  ['undo its checkpoint', ['node'], { type: 'leaseRenew', leaseId }],
])('who may %s: %j', (_what, allowed, command) => {
  expect(['owner', 'other', 'node'].filter((who) => isAllowed(who, command))).toEqual(allowed);
});
