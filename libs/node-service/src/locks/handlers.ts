import type { LOCK_OPERATIONS } from '@latchkey/contracts';
import { leaseId, leaseNeed, queueNeed } from '@latchkey/state-machine';
import { anyIdentity, type Handlers } from '../requests/handler.js';
import { bytesOfText } from '../wire/key-text.js';
import { wireError } from '../wire/wire-error.js';
import { enterCommand, leaveCommand } from './lock-command.js';

export const LOCK_HANDLERS = {
  acquire: { toCommand: enterCommand },
  release: {
    toCommand: ({ space, name, lease, caller }) =>
      leaveCommand({ space, name: bytesOfText(name), leaseId: leaseId(lease), caller }, false),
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
    read: ({ locks }, { space, name, blockersOf }) =>
      locks.inspect(space, name, blockersOf === undefined ? null : leaseId(blockersOf)),
  },
  lockList: {
    needs: anyIdentity,
    read: ({ locks }, { space, prefix = '' }, may) =>
      locks.list(space, prefix, (name) => may(queueNeed('read', space, name))),
  },
  lockHistory: {
    needs: ({ name }) => [queueNeed('read', 'locks', bytesOfText(name))],
    read: ({ locks, requireUpgrade }, { name }) => requireUpgrade('lock history').then(() => locks.history(name)),
  },
  // It only ends what the same connection began.
  cancel: { needs: anyIdentity },
  watchEvictions: { needs: ({ lease }) => [leaseNeed(leaseId(lease))] },
} satisfies Handlers<typeof LOCK_OPERATIONS>;
