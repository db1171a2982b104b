import { createSecretKey } from 'node:crypto';
import { nodeId } from '@latchkey/raft';
import { encodeCommandBatch, key, StateMachine } from '@latchkey/state-machine';
import { expect, it } from 'vitest';
import { ActiveKeyCheck } from './active-key-check.js';
import { AesGcmCipher } from './aes-gcm-cipher.js';
import { keyChecksOf } from './key-agreement.js';
import { SecretSealer } from './secret-sealer.js';

const PATH = key('config/app/password');
const PLAIN = { leaseId: null, expectedModRevision: null, wantPrevious: false, keepValue: false, keepLease: false };

/** In `k1:a,k2:b`, the letters stand for the bytes. */
const keysOf = (text: string) =>
  new Map(text.split(',').map((each) => [each.slice(0, 2), createSecretKey(Buffer.alloc(32, each.slice(3)))]));
const buildOf = (text: string) => ({ version: '', maxClusterVersion: 9, keys: keyChecksOf(keysOf(text)) });

function seal(keys: string, check?: ActiveKeyCheck): Uint8Array {
  const cipher = new AesGcmCipher(keysOf(keys), { bytes: (count) => Buffer.alloc(count) });
  return new SecretSealer(cipher, 'n1', undefined, check).seal(PATH, Buffer.from('"a"'));
}

it.each([
  { own: 'k1:b', stored: 'k1:a', peers: [], problem: 'is not the one that wrote' },
  { own: 'k1:b', stored: null, peers: ['k1:a', 'k1:a'], problem: 'has a different encryption key named "k1"' },
  { own: 'k2:b,k1:a', stored: 'k1:a', peers: ['k1:a', 'k1:a'], problem: 'lacks the encryption key "k2"' },
  { own: 'k2:b', stored: 'k1:a', peers: ['k2:b', 'k1:a'], problem: 'lacks the encryption key "k2"' },
  { own: 'k1:a', stored: 'k1:a', peers: ['k1:b', 'k1:b'], problem: null },
  { own: 'k1:a', stored: null, peers: ['k1:a', 'k1:b'], problem: null },
  { own: 'k2:b,k1:a', stored: 'k1:a', peers: ['k1:a,k2:b'], problem: null },
  { own: 'k2:b', stored: 'k1:a', peers: [], problem: null },
])('a write with $own, where $stored is stored and peers have $peers: $problem', ({ own, stored, peers, problem }) => {
  const reader = new StateMachine();
  if (stored !== null) {
    const commands = [{ type: 'put', key: PATH, value: seal(stored), ...PLAIN } as const];
    const command = encodeCommandBatch({ origin: { type: 'none' }, commands });
    reader.apply({ index: 1, term: 1, proposedAtMs: 0, command });
  }
  const builds = new Map(peers.map((keys, at) => [nodeId(`n${at + 2}`), buildOf(keys)]));
  const check = new ActiveKeyCheck({
    reader,
    peers: { own: buildOf(own), of: (peer) => builds.get(peer) ?? null },
    connectedPeers: () => [...builds.keys()],
  });
  if (problem === null) expect(() => seal(own, check)).not.toThrow();
  else expect(() => seal(own, check)).toThrow(problem);
});
