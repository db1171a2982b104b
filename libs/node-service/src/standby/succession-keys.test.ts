import type { ListedProcess } from '@latchkey/replica';
import { expect, it } from 'vitest';
import type { KeyCheck } from '../cluster/upgrade/peer-versions.js';
import { Succession } from './succession.js';

const A = { id: 'a', check: 'first' };
const B = { id: 'b', check: 'second' };
const OTHER_A = { id: 'a', check: 'third' };

type Keys = readonly KeyCheck[];
/** The ids of the keys whose secrets could be read, and could not. Null before the secrets have been tried. */
type Tried = { readonly working?: readonly string[]; readonly failing?: readonly string[] } | null;
type Takeover = { readonly own?: Keys; readonly owners?: Keys; readonly recorded?: Keys };

const processWith = (name: string, keys?: Keys, recorded?: Keys): ListedProcess => ({
  id: name,
  name,
  state: 'active',
  heartbeat: '1',
  reachesActive: true,
  contact: { addresses: [], publicKey: name },
  build: { version: '0.7.0', maxClusterVersion: 1, ...(keys && { keys }) },
  ...(recorded && { data: { loadedBy: name, clusterVersion: 1, keys: recorded } }),
});

function after({ own, owners, recorded }: Takeover, beats: readonly Tried[]): Succession {
  const self = processWith('self', own);
  const succession = new Succession(self);
  succession.sawOwner('owner', processWith('owner', owners, recorded));
  for (const tried of beats) {
    const keyIds = tried && { working: new Set(tried.working), failing: new Set(tried.failing) };
    succession.sawOwner('self', self);
    succession.served('self', { store: 'sound', clusterVersion: 1, keyIds, hasOldSessions: false });
  }
  return succession;
}

it.each<readonly [what: string, takeover: Takeover, beats: readonly Tried[], listed: Keys]>([
  ['no key without secrets', {}, [null, {}], []],
  ['none of its keys before it has tried them', { own: [A] }, [null], []],
  ['only those of its keys that are in use', { own: [A, B] }, [{ working: ['b'] }], [B]],
  ['the recorded keys until it has tried the secrets', { own: [B], recorded: [A] }, [null], [A]],
  ['no key that has gone out of use', { recorded: [A, B] }, [{ failing: ['b'] }], [B]],
  ['a key that it lacks beside its own', { own: [B], recorded: [A, B] }, [{ working: ['b'], failing: ['a'] }], [B, A]],
  [
    'a key once, although one of its secrets is damaged',
    { own: [A, B], recorded: [A] },
    [{ working: ['a', 'b'], failing: ['a'] }],
    [A, B],
  ],
  [
    'two keys of one name that are both in use',
    { own: [OTHER_A], recorded: [A] },
    [{ working: ['a'], failing: ['a'] }],
    [OTHER_A, A],
  ],
  ['no key that the previous owner found useless', { owners: [OTHER_A], recorded: [A] }, [{ failing: ['a'] }], [A]],
  ['no unrecorded key before it has tried the secrets', { owners: [A] }, [null], []],
  ['an unrecorded key once a secret needs it', { owners: [A, B] }, [null, { failing: ['a'] }, { failing: ['a'] }], [A]],
])('a new owner lists %s', (_what, takeover, beats, listed) => {
  expect(after(takeover, beats).published.data?.keys).toEqual(listed);
});

it.each([
  [[A], [B], true],
  [[A], [A], false],
  [[A, B], [A, B], false],
  [[OTHER_A, B], [A], true],
  [[B], [OTHER_A], false],
])('of two keys in use, a process with %j misses one of %j: %s', (own, others, isMissing) => {
  expect(after({ own, recorded: [A, B] }, []).hasMissingKey(processWith('other', others))).toBe(isMissing);
});
