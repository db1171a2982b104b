import { createSecretKey } from 'node:crypto';
import { schedulerOf, SHARE_MS } from '@latchkey/scheduler';
import { encodeCommandBatch, key, StateMachine } from '@latchkey/state-machine';
import { expect, it } from 'vitest';
import { VirtualClock } from '../../../../../test/support/virtual-clock.js';
import { AesGcmCipher } from './aes-gcm-cipher.js';
import { SecretSealer } from './secret-sealer.js';
import { UnreadableSecrets } from './unreadable-secrets.js';

const sealerOf = (id: string) =>
  new SecretSealer(
    new AesGcmCipher(new Map([[id, createSecretKey(Buffer.alloc(32, id))]]), { bytes: (count) => Buffer.alloc(count) }),
    'n1',
  );

it('reports the secrets of a small state on the first call, also when the budget is spent', () => {
  const [machine, clock, path] = [new StateMachine(), new VirtualClock(), key('config/app/password')];
  const value = sealerOf('lost').seal(path, Buffer.from('"a"'));
  const plain = { leaseId: null, expectedModRevision: null, wantPrevious: false, keepValue: false, keepLease: false };
  const command = encodeCommandBatch({
    origin: { type: 'none' },
    commands: [{ type: 'put', key: path, value, ...plain }],
  });
  machine.apply({ index: 1, term: 1, proposedAtMs: 0, command });
  schedulerOf(clock).charge(SHARE_MS);
  expect(new UnreadableSecrets(machine, sealerOf('other'), clock).problems()).toEqual([
    expect.stringContaining('lacks the encryption key "lost"'),
  ]);
});
