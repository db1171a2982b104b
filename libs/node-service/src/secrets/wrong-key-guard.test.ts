import { createSecretKey, type KeyObject } from 'node:crypto';
import { encodeCommandBatch, key, StateMachine } from '@latchkey/state-machine';
import { describe, expect, it } from 'vitest';
import type { KnownProcess } from '../standby/standbys.js';
import { AesGcmCipher } from './aes-gcm-cipher.js';
import { keyChecksOf } from './key-agreement.js';
import { keyIdOf, SecretSealer } from './secret-sealer.js';
import { WrongKeyGuard } from './wrong-key-guard.js';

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

const PLAIN = { leaseId: null, expectedModRevision: null, wantPrevious: false, keepValue: false, keepLease: false };

/** Writes secrets on an active process that has `own`, while the secrets `old` and `older` need `RIGHT`. */
function writerOf(own: Keys, others: readonly KnownProcess[], recorded = RIGHT): (name: string) => string | null {
  const machine = new StateMachine();
  const write = (name: string, keys: Keys, guard?: WrongKeyGuard): string | null => {
    const path = key(`config/app/${name}`);
    const cipher = new AesGcmCipher(keys, { bytes: (count) => Buffer.alloc(count) });
    const value = new SecretSealer(cipher, 'n1', undefined, guard).seal(path, Buffer.from('"a"'));
    const command = encodeCommandBatch({
      origin: { type: 'none' },
      commands: [{ type: 'put', key: path, value, ...PLAIN }],
    });
    machine.apply({ index: machine.lastApplied + 1, term: 1, proposedAtMs: 0, command });
    return keyIdOf(value);
  };
  for (const name of ['old', 'older']) write(name, RIGHT);
  const data = { loadedBy: 'x', clusterVersion: 1, keys: keyChecksOf(recorded) };
  const processes = (): KnownProcess[] => [listed('x', own, { state: 'active', isSelf: true, data }), ...others];
  const guard = new WrongKeyGuard({ processes }, machine);
  return (name) => write(name, own, guard);
}

const seal = (own: Keys, other: KnownProcess): string | null => writerOf(own, [other])('old');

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

  it.for([WRONG, NEW])('is refused with no process listed, until an unreadable secret is set again', (own) => {
    const write = writerOf(own, []);
    expect(() => write('added')).toThrow('If the key is lost, first set one of the unreadable secrets again');
    for (const name of ['older', 'added', 'old']) expect([write(name)]).toEqual([...own.keys()]);
  });

  it('is accepted if no process of this store is known to have had the key, as after a restored backup', () => {
    expect(writerOf(NEW, [], new Map())('added')).toBe('new');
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
