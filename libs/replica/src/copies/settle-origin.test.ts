import { describe, expect, it, vi } from 'vitest';
import type { Origin, OwnerSession, StoreFacts } from '../ports/copy-database.js';
import type { OriginCheck, RenewStore } from '../ports/store-origin.js';
import { CHANGES, settleAlone } from './settle-origin.js';

const STARTED_AT_MS = 9_000;
const RAISED_REVISION = 500;
const ORIGIN: Origin = { storeId: 'old', tables: 'tables', server: 'server', place: 'place', firstRevision: 7 };
const FACTS: StoreFacts = {
  storeId: 'old',
  owner: 'me',
  term: 1,
  lastIndex: 3,
  tables: 'tables',
  place: 'place',
  hasLed: true,
  isMarkedLost: false,
  wasCreatedInPlace: true,
  nowMs: STARTED_AT_MS + 1_000,
  serverAgeMs: 1_000,
  origin: ORIGIN,
};
const NEW_HISTORY = { storeId: 'new', firstRevision: RAISED_REVISION };
const RUN_IS_UNKNOWN = { whyRunIsUnknown: 'a pooler' };

type Case = Partial<StoreFacts & OriginCheck & OwnerSession>;

function setUp(given: Case) {
  const renew = vi.fn<RenewStore>(async () => ({ revision: RAISED_REVISION, lastIndex: 4 }));
  const writeOrigin = vi.fn<OwnerSession['writeOrigin']>(async () => true);
  const session: OwnerSession = {
    whyRunIsUnknown: null,
    readPlace: vi.fn(),
    readServer: async () => ({ text: 'server', wasNeverPromoted: true }),
    readFacts: async () => ({ ...FACTS, ...given }),
    isWhole: async () => true,
    lacksClaim: vi.fn(),
    isOverwritten: vi.fn(),
    replaceStoreId: vi.fn(),
    writeOrigin,
    checkDurability: vi.fn(),
    skipUsedGenerations: vi.fn(),
    eraseLoss: vi.fn(),
    ...given,
  };
  const check = { isReload: false, lastWriteAtMs: STARTED_AT_MS, renew, ...given };
  return { renew, writeOrigin, settle: () => settleAlone(session, check, { owner: 'me', uuid: () => 'new' }) };
}

describe('the store of a process without standbys', () => {
  it.each<[what: string, given: Case, recorded: Partial<Origin> | null]>([
    ['has not changed', {}, null],
    ['has not changed, and has no need to be checked for a running restore', { isWhole: async () => false }, null],
    ['is damaged in its original place', { isMarkedLost: true }, null],
    ['has issued nothing, on a server whose run is unknown', { hasLed: false, ...RUN_IS_UNKNOWN }, null],
    ['is loaded again with all its writes after a restart', { isReload: true, place: 'other' }, { place: 'other' }],
    ['is new', { origin: null, hasLed: false, wasCreatedInPlace: false }, { firstRevision: 0 }],
    ['has no origin, and was written on this run of its server', { origin: null }, { firstRevision: 0 }],
    ['has no origin, and no time of its last write', { origin: null, lastWriteAtMs: null }, { firstRevision: 0 }],
  ])('keeps its tokens if it %s', async (_what, given, recorded) => {
    const { settle, renew, writeOrigin } = setUp(given);
    await settle();
    expect(renew).not.toHaveBeenCalled();
    expect(writeOrigin.mock.calls.map(([, origin]) => origin)).toEqual(recorded ? [{ ...ORIGIN, ...recorded }] : []);
  });

  it.each<[what: string, given: Case]>([
    ['is on another run of its server', { place: 'other' }],
    ['is on a server whose run is unknown', RUN_IS_UNKNOWN],
    [
      'has no origin, and was last written before its server started',
      { origin: null, lastWriteAtMs: STARTED_AT_MS - 1 },
    ],
    ['has no origin, and was restored at some time', { origin: null, wasCreatedInPlace: false }],
  ])('raises its tokens and keeps its leases if it %s', async (_what, given) => {
    const { settle, renew } = setUp(given);
    await settle();
    const verdict = { raisesTokens: true, endsLeases: false };
    expect(renew.mock.calls).toMatchObject([[{ verdict, mayBeRestart: true, reason: CHANGES.run }]]);
  });

  it.each<[what: string, given: Case, reason: string]>([
    ['has other tables', { tables: 'other' }, 'restored or cloned'],
    [
      'has other tables, on a server whose run is unknown',
      { tables: 'other', ...RUN_IS_UNKNOWN },
      'restored or cloned',
    ],
    ['is on another server', { origin: { ...ORIGIN, server: 'other' } }, 'promoted'],
    ['is declared a copy', { storeId: 'copy' }, 'declared'],
    ['has lost data in a restart', { isMarkedLost: true, place: 'other' }, 'lost data'],
  ])('begins a new history if it %s', async (_what, given, reason) => {
    const { settle, renew, writeOrigin } = setUp(given);
    await settle();
    const copy = { verdict: { endsLeases: true }, mayBeRestart: false, reason: expect.stringContaining(reason) };
    expect(renew.mock.calls).toMatchObject([[copy]]);
    expect(writeOrigin.mock.calls).toMatchObject([[{ storeId: 'copy', lastIndex: 4 }, NEW_HISTORY]]);
  });

  it.each<[what: string, given: Case, code: string]>([
    ['has another owner', { owner: 'other' }, 'fenced'],
    ['has lost its row', { readFacts: async () => null }, 'fenced'],
    ['is still being restored', { tables: 'other', isWhole: async () => false }, 'unavailable'],
  ])('is refused and left as it is if it %s', async (_what, given, code) => {
    const { settle, renew, writeOrigin } = setUp(given);
    await expect(settle()).rejects.toMatchObject({ code });
    expect([renew.mock.calls, writeOrigin.mock.calls]).toEqual([[], []]);
  });
});
