import { createSecretKey, type KeyObject } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import type { KnownProcess } from '../../ports/standbys.js';
import { AesGcmCipher } from './aes-gcm-cipher.js';
import { keyChecksOf } from './key-agreement.js';
import { keyIdOf, SecretSealer } from './secret-sealer.js';

type Keys = ReadonlyMap<string, KeyObject>;

const keysOf = (id: string, fill: number): Keys => new Map([[id, createSecretKey(Buffer.alloc(32, fill))]]);
const [RIGHT, WRONG, NEW] = [keysOf('k', 1), keysOf('k', 2), keysOf('new', 3)];

const listed = (name: string, keys: Keys, rest: Partial<KnownProcess> = {}): KnownProcess => ({
  id: name,
  name,
  contact: { addresses: [], publicKey: name },
  build: { version: '0.7.0', maxClusterVersion: 1, keys: keyChecksOf(keys) },
  state: 'standby',
  reachesActive: true,
  heartbeat: '1',
  liveness: 'live',
  isSelf: false,
  ...rest,
});

/** Seals on an active process that has `own`, while the current secrets need `RIGHT`. */
function seal(own: Keys, other: KnownProcess): string | null {
  const data = { loadedBy: 'x', clusterVersion: 1, keys: keyChecksOf(RIGHT) };
  const processes = (): KnownProcess[] => [listed('x', own, { state: 'active', isSelf: true, data }), other];
  const standbys = {
    cutOffBy: null,
    roundTripMs: 0,
    processes,
    refresh: async () => true,
    checkLogins: async () => undefined,
  };
  const cipher = new AesGcmCipher(own, { bytes: (count) => Buffer.alloc(count) });
  return keyIdOf(new SecretSealer(cipher, 'n1', standbys).seal('config/app/password', Buffer.from('"a"')));
}

describe('a write of a secret beside standbys', () => {
  it.for(['live', 'silent', 'absent'] as const)('is refused while a %s process has the missing key', (liveness) => {
    const holder = listed('a', RIGHT, { liveness });
    expect(() => seal(WRONG, holder)).toThrow(/x has a different encryption key named "k".* a has that key/);
    expect(() => seal(NEW, holder)).toThrow(/x lacks the encryption key "k"/);
  });

  it('waits for a holder without a session only if it has run beside this process', () => {
    const absent = { liveness: 'absent', heartbeat: null } as const;
    expect(() => seal(NEW, listed('a', RIGHT, { ...absent, wasSeenRunning: true }))).toThrow('a has that key');
    expect(seal(NEW, listed('a', RIGHT, absent))).toBe('new');
  });

  it('is accepted if the key is lost, or its holder has been stopped', () => {
    expect(seal(NEW, listed('a', WRONG))).toBe('new');
    expect(seal(NEW, listed('a', RIGHT, { state: 'stopping' }))).toBe('new');
  });

  it('is accepted if one of the two processes can read every secret afterwards', () => {
    const both = new Map([...NEW, ...RIGHT]);
    expect(seal(both, listed('a', RIGHT))).toBe('new');
    expect(seal(NEW, listed('a', both))).toBe('new');
  });
});
