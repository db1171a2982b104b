import type { LOCK_OPERATIONS } from '@latchkey/contracts';
import { leaseId, leaseNeed, queueNeed } from '@latchkey/state-machine';
import { anyIdentity, type Handlers } from './handler.js';
import { bytesOfText } from '../wire/key-text.js';
import { wireError } from '../wire/wire-error.js';
import { enterCommand, leaveCommand } from '../locks/lock-command.js';
import { ownsLease } from './lease-handlers.js';
import { holdInfo } from './lease-time.js';
import { withTimeLeft } from '../locks/time-left.js';

export const LOCK_HANDLERS = {
  acquire: { toCommand: enterCommand },
  release: {
    toCommand: ({ space, name, lease, caller, endReason }) =>
      endReason !== undefined && space === 'locks'
        ? { type: 'lockOverrun', name: bytesOfText(name), leaseId: leaseId(lease), caller }
        : leaveCommand({ space, name: bytesOfText(name), leaseId: leaseId(lease), caller }, false),
    toResult: (outcome) => {
      if (outcome.type !== 'queueLeft') return null;
      const { left, revision } = outcome;
      if (left) return { revision };
      return wireError('LOCK_NOT_HELD', 'this lease neither holds the lock nor waits for it', {
        currentRevision: revision,
      });
    },
  },
  forceRelease: {
    toCommand: ({ space, name }) => ({ type: 'queueEvict', space, name: bytesOfText(name) }),
    toResult: (outcome) =>
      outcome.type === 'evicted' ? { revision: outcome.revision, released: outcome.holder !== null } : null,
  },
  lockInspect: {
    needs: ({ space, name }) => [queueNeed('read', space, bytesOfText(name))],
    *read({ locks, leases, reports }, { space, name, blockersOf, consistency }) {
      if (space === 'locks' && blockersOf !== undefined) reports?.waitsBehind(bytesOfText(name), leaseId(blockersOf));
      const lock = yield* locks.inspect(space, name, blockersOf === undefined ? null : leaseId(blockersOf));
      return consistency === 'serializable' ? lock : withTimeLeft(leases, lock, lock.holders);
    },
  },
  lockList: {
    needs: anyIdentity,
    *read({ locks, leases }, { space, prefix = '', consistency }, may) {
      const list = yield* locks.list(space, prefix, (name) => may(queueNeed('read', space, name)));
      if (consistency === 'serializable') return list;
      return withTimeLeft(
        leases,
        list,
        list.locks.flatMap(({ holders }) => holders),
      );
    },
  },
  lockHistory: {
    needs: ({ name }) => [queueNeed('read', 'locks', bytesOfText(name))],
    read: async ({ locks, leases }, { name }) => {
      const history = await locks.history(name);
      return withTimeLeft(leases, history, history.holds);
    },
  },
  holdInfo: { needs: ownsLease, respond: holdInfo },
  holdRelease: {
    toCommand: ({ id }) => ({ type: 'timedEnd', leaseId: leaseId(id) }),
    toResult: (outcome) =>
      outcome.type === 'queueLeft' ? { revision: outcome.revision, released: outcome.left } : null,
  },
  watchHold: { needs: ownsLease },
  // It only ends what the same connection began.
  cancel: { needs: anyIdentity },
  watchEvictions: { needs: ({ lease }) => [leaseNeed(leaseId(lease))] },
} satisfies Handlers<typeof LOCK_OPERATIONS>;
