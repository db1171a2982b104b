import type { ListedProcess } from '@latchkey/replica';
import { describe, expect, it } from 'vitest';
import { DEFER_MS, DEPLOY_MS, ONE_WAY_MS, ONLY_COPY_MS, TAKE_BACK_MS } from '../options/election-times.js';
import { readinessOf, stanceOf, type Situation, type Stance } from './stance.js';

type Traits = Partial<ListedProcess>;
/** How a case differs from a standby that has reached an active owner of the same build. */
type Case = Partial<Omit<Situation, 'self' | 'owner' | 'standbys'>> & {
  readonly self?: Traits;
  readonly owner?: Traits | null;
  readonly others?: readonly Traits[];
};
type Row = readonly [what: string, expected: string, given: Case];

const KEYS = ['j', 'k'].map((id) => ({ id, check: id }));
const BUILD = { version: '0', maxClusterVersion: 9, keys: KEYS };
const OLD = { build: { ...BUILD, maxClusterVersion: 8 } };
const LACKS_J = { build: { ...BUILD, keys: KEYS.slice(1) } };
const LACKS_K = { build: { ...BUILD, keys: KEYS.slice(0, 1) } };
const UNLINKED = { hasReachedOwner: false };
const ONLY_COPY = { damage: 'hasCopy' } as const;

const contactOf = (publicKey: string): Pick<ListedProcess, 'contact'> => ({ contact: { addresses: [], publicKey } });
const vacant = (forMs: number): Case => ({ vacancy: { reason: 'gone', forMs } });
const listed = (id: string, traits?: Traits): ListedProcess => ({
  id,
  name: id,
  ...contactOf(id),
  build: BUILD,
  state: id === 'owner' ? 'active' : 'standby',
  reachesActive: true,
  hasReachedOwner: true,
  heartbeat: '1',
  data: { loadedBy: 'owner', clusterVersion: 9, keys: KEYS },
  ...traits,
});

function stanceIn({ self, owner, others = [], ...rest }: Case): string {
  const stance = stanceOf({
    self: listed('self', self),
    owner: owner === null ? null : listed('owner', owner),
    standbys: others.map((traits) => listed('other', traits)),
    vacancy: null,
    unreachedMs: 0,
    mayTakeBack: false,
    trialAfterMs: null,
    hasCopy: false,
    mayRelieve: true,
    ...rest,
  });
  return stance.type === 'offer' && !stance.isDue ? 'offer later' : stance.type;
}

const RUNNING: readonly Row[] = [
  ['is its equal', 'follow', { hasCopy: true }],
  ['has no standbys', 'follow', { owner: null }],
  ['has the only copy', 'unfit', { owner: ONLY_COPY }],
  ['cannot load what it still has', 'claim', { owner: { damage: 'noCopy' }, hasCopy: true }],
  ['cannot load what it lacks too', 'follow', { owner: { damage: 'noCopy' } }],
  ['follows a version that it cannot', 'unfit', { self: OLD }],
  [
    'follows a version that it only holds back',
    'follow',
    { self: { build: { ...OLD.build, supportedClusterVersion: 9 } } },
  ],
  ['is too old as well', 'follow', { self: OLD, owner: OLD }],
  ['has a key more', 'unfit', { self: LACKS_J }],
  ['has a key more, but lacks one too', 'unfit', { self: { build: { ...BUILD, keys: [] } }, owner: LACKS_J }],
  ['lacks a key', 'claim', { owner: LACKS_J }],
  ['lacks another key than it does', 'follow', { owner: LACKS_J, self: LACKS_K }],
  ['lacks a key, but still loads', 'follow', { owner: { ...LACKS_J, state: 'loading' } }],
  ['lacks a key, but was relieved in vain', 'follow', { owner: LACKS_J, mayRelieve: false }],
];

const VACANT: readonly Row[] = [
  ['that is new', 'claim', { owner: null, others: [{}] }],
  ['that is new, beside a better standby', 'follow', { owner: null, self: OLD, others: [{}] }],
  ['whose only copy may return', 'unfit', { owner: ONLY_COPY, ...vacant(ONLY_COPY_MS - 1) }],
  ['whose only copy has not returned', 'claim', { owner: ONLY_COPY, ...vacant(ONLY_COPY_MS) }],
  ['whose only copy has stopped', 'claim', { owner: { ...ONLY_COPY, state: 'stopping' } }],
  ['whose only copy it has itself', 'claim', { owner: { ...ONLY_COPY, ...contactOf('self') } }],
  ['beside one better standby', 'follow', { self: LACKS_J, others: [LACKS_J, {}], owner: { state: 'loading' } }],
  ['that a better standby has not taken', 'claim', { self: LACKS_J, others: [{}], ...vacant(DEFER_MS) }],
  ['beside its better former owner', 'follow', { self: LACKS_J, others: [contactOf('owner')] }],
  [
    'that a better standby has failed to load',
    'claim',
    { self: LACKS_J, others: [contactOf('owner')], owner: { state: 'loading' } },
  ],
  ['if it is too old, though the only one linked', 'follow', { self: OLD, others: [UNLINKED] }],
  ['beside a linked standby that lacks a key', 'follow', { self: UNLINKED, others: [LACKS_J] }],
  ['whose better owner may be paused', 'offer', { self: LACKS_J }],
  ['whose better owner has no session', 'claim', { self: LACKS_J, owner: { heartbeat: null } }],
  ['whose owner could not reach it', 'offer', { owner: { unreached: ['self'] }, ...vacant(ONE_WAY_MS - 1) }],
];

const UNREACHED: readonly Row[] = [
  ['without a trial left', 'follow', { trialAfterMs: null }],
  ['before its trial', 'offer later', { unreachedMs: 99 }],
  ['at its trial', 'offer', {}],
  ['against a linked pair', 'await', { others: [{}] }],
  ['against a linked pair, after a deploy', 'follow', { others: [{}], unreachedMs: DEPLOY_MS }],
  ['against a linked pair, with another new process', 'offer', { others: [{}, UNLINKED] }],
  ['after being displaced', 'offer', { mayTakeBack: true, unreachedMs: TAKE_BACK_MS }],
];

describe.each<readonly [string, readonly Row[], Case]>([
  ['a standby whose owner', RUNNING, {}],
  ['a standby of a vacant store', VACANT, vacant(0)],
  ['a standby without a link', UNREACHED, { self: UNLINKED, trialAfterMs: 100, unreachedMs: 100 }],
])('%s', (_group, rows, shared) => {
  it.each(rows)('%s: %s', (_what, expected, given) => expect(stanceIn({ ...shared, ...given })).toBe(expected));
});

it.each<readonly [Stance | null, unknown, unknown]>([
  [null, 'ofTarget', 'ofTarget'],
  [{ type: 'follow' }, 'ofTarget', 'ofTarget'],
  [{ type: 'claim', reason: 'gone' }, 'ofTarget', 'ofTarget'],
  [{ type: 'await' }, 'offered', 'offered'],
  [{ type: 'offer', reason: 'no link', isDue: true }, 'offered', 'offered'],
  [{ type: 'offer', reason: 'no link', isDue: false }, 'ofTarget', 'offered'],
  [{ type: 'unfit', reason: 'too old' }, { problem: 'too old' }, { problem: 'too old' }],
])('with the stance %j, the readiness of a new process is %j, and that of any other %j', (stance, ...readiness) => {
  expect([readinessOf(stance, false), readinessOf(stance, true)]).toEqual(readiness);
});
