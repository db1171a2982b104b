// What the stories leave out: races, stores of earlier releases, restricted roles and operators.
import { logIndex, term } from '@latchkey/raft';
import type { FoundCopy, Origin } from '@latchkey/replica';
import { beforeEach, describe, expect, it, vi } from 'vitest';
import { LogWriter } from './test-support/log-writer.js';
import { SimulatedDatabase, type Move } from './test-support/simulated-database.js';
import { StoryClock } from './test-support/story-clock.js';
import { WatchHost } from './test-support/watch-host.js';

const FENCED = { code: 'fenced' };
const UNAVAILABLE = { code: 'unavailable' };

let clock: StoryClock;
let database: SimulatedDatabase;
let active: WatchHost;
let standby: WatchHost;

beforeEach(async () => {
  clock = new StoryClock();
  database = new SimulatedDatabase(clock);
  [active, standby] = [newcomer(), newcomer()];
  await standby.beat();
  expect(await active.takeOver()).toBeNull();
  await standby.beat();
});

const newcomer = (): WatchHost => new WatchHost(database, clock);
const write = (writer: LogWriter = active.writer): unknown =>
  writer.run({ type: 'clusterUpdate', version: 9, quotaBytes: 0 });
const editOrigin = (fields: Partial<Origin>): void => void (database.origin &&= { ...database.origin, ...fields });

async function moveTo(next: Move | SimulatedDatabase, ...reporters: readonly WatchHost[]): Promise<void> {
  active.database = standby.database = database = typeof next === 'string' ? database.copy(next) : next;
  for (const each of reporters) await each.beat();
}

async function outcomeOf(taking: Promise<FoundCopy | null>): Promise<string> {
  const found = await taking;
  if (found === null) return 'continues';
  return found.verdict.renamesHistory ? 'new history' : found.verdict.endsLeases ? 'locks end' : 'jump';
}

describe('a takeover', () => {
  it.each([
    ['run', 'all', 'continues', 0],
    ['run', 'one', 'jump', 2],
    ['run', 'none', 'jump', 2],
    ['server', 'all', 'continues', 0],
    ['server', 'one', 'locks end', 5],
    ['server', 'none', 'new history', 2],
    ['tables', 'all', 'jump', 0],
    ['tables', 'one', 'locks end', 5],
    ['tables', 'none', 'new history', 2],
  ] as const)('on another %s, to which %s report: %s after %i s', async (move, who, outcome, seconds) => {
    await clock.advance(60_000);
    await moveTo(move, ...(who === 'all' ? [active] : []));
    const next = who === 'none' ? newcomer() : standby;
    const taking = next.takeOver();
    expect([await outcomeOf(taking), Math.floor(clock.nowMs() / 1_000) - 60]).toEqual([outcome, seconds]);
    expect((await taking)?.mayBeRestart ?? move === 'run').toBe(move === 'run');
    expect(next.watch.lineage === active.watch.lineage).toBe(who !== 'none' || move === 'run');
    expect(database.end.storeId === active.writer.logEnd?.storeId).toBe(['continues', 'jump'].includes(outcome));
    expect(await newcomer().takeOver()).toBeNull();
  });

  it('raises the tokens after a failover that only a single process vouches for', async () => {
    await standby.beat('stopping');
    await moveTo('server');
    expect(await outcomeOf(active.takeOver())).toBe('jump');
  });

  it('keeps the lineage through a known loss, without a wait for the dead', async () => {
    await moveTo('server');
    database.isMarkedLost = true;
    expect(await standby.takeOver()).toMatchObject({ reason: 'a process has found that it lost data' });
    expect([standby.watch.lineage, database.end.storeId.length]).toEqual([active.watch.lineage, 36]);
    expect(clock.nowMs()).toBeLessThan(1_000);
  });

  it('trusts the recorded place, however old the last write is', async () => {
    const next = newcomer();
    database.claim(next.name);
    expect(await next.prepare({ msSinceLastWrite: async () => Infinity })).toBeNull();
  });

  it('heeds a loss that a process declares during the roll call', async () => {
    const copy = database.copy('run');
    write();
    await moveTo(copy);
    clock.after(1_000, () => active.beat().then(() => standby.beat()));
    expect(await outcomeOf(standby.takeOver())).toBe('new history');
  });

  it.each([
    ['the server restarts', () => (database.fingerprints = { ...database.fingerprints, run: -1 }), UNAVAILABLE],
    ['another process claims', () => database.claim('other'), FENCED],
  ])('writes nothing if %s during the roll call', async (_what, event, error) => {
    await moveTo('run');
    clock.after(1_000, event);
    await expect(standby.takeOver()).rejects.toMatchObject(error);
    expect(database.end).toEqual(active.writer.logEnd);
  });

  it('gives its own heartbeat 5 s to reach the same database', async () => {
    await moveTo('run', standby);
    await expect(active.prepare()).rejects.toMatchObject(UNAVAILABLE);
    clock.after(4_500, () => active.beat());
    expect(await active.prepare()).toBeNull();
  });

  it('does not approve a store that has changed since it was judged', async () => {
    await moveTo('run', standby, active);
    const keepsLeases = async (): Promise<void> => void (database.disk.identity.storeId = 'copy');
    await expect(active.prepare({ keepsLeases })).rejects.toMatchObject(FENCED);
  });

  it('renews no lease that must end, and leaves that verdict to its successor if it dies', async () => {
    await moveTo('server', active);
    const keepsLeases = vi.fn<() => Promise<void>>();
    await expect(active.prepare({ keepsLeases, renew: () => Promise.reject(new Error('killed')) })).rejects.toThrow(
      'killed',
    );
    expect(keepsLeases).not.toHaveBeenCalled();
    expect(await outcomeOf(standby.takeOver())).toBe('new history');
  });

  it('writes no origin and logs nothing if nothing has changed', async () => {
    const writing = vi.spyOn(database, 'writeOrigin');
    await standby.takeOver();
    expect([writing.mock.calls, standby.warnings]).toEqual([[], []]);
  });

  it('raises the tokens of all but a new store if the server does not tell its run', async () => {
    database = new SimulatedDatabase(clock);
    database.whyRunIsUnknown = 'denied';
    expect(await outcomeOf(newcomer().takeOver())).toBe('continues');
    const successor = newcomer();
    expect(await outcomeOf(successor.takeOver())).toBe('jump');
    expect(successor.warnings).toContainEqual(expect.stringContaining('denied, so tokens jump'));
    await moveTo('server');
    database.whyRunIsUnknown = 'denied';
    expect(await outcomeOf(newcomer().takeOver())).toBe('new history');
  });

  it.each([
    ['copy', null],
    ['copy above 900000000000000', 9e14],
    ['no copy above 1', null],
    ['copy above 1e9', null],
  ])('starts a new history for the store id "%s"', async (storeId, declaredRevision) => {
    database.disk.identity.storeId = storeId;
    await expect(active.prepare({ renew: () => Promise.reject(new Error('killed')) })).rejects.toThrow('killed');
    expect(await standby.takeOver()).toMatchObject({
      verdict: { renamesHistory: true },
      mayBeRestart: false,
      declaredRevision,
    });
    expect(database.end.storeId).toHaveLength(36);
  });
});

describe('the active process', () => {
  it.each([
    ['run', 'may be a copy', 'restarted'],
    ['server', 'is a copy', 'failed over'],
  ] as const)('goes on with another %s only once all have reported', async (move, refusal, event) => {
    await moveTo(move, active);
    await expect(active.load()).rejects.toThrow(refusal);
    expect(() => active.watch.assertAdmitted()).toThrow('checks it again');
    expect(await active.watch.isOriginal(database)).toBe(false);
    await moveTo(database, standby, active);
    await active.load();
    expect(await active.watch.isOriginal(database)).toBe(true);
    expect(active.warnings).toEqual([expect.stringContaining(event)]);
  });

  it('stays admitted through a new session, but takes no heartbeat from a place that it has not compared', async () => {
    await active.watch.testify(database);
    active.watch.assertAdmitted();
    expect(() => newcomer().watch.assertAdmitted()).toThrow('checks it again');
    expect(() => active.watch.saw(database.copy('run').sighting, database.view)).toThrow('checks it again');
  });

  it.each([
    ['is being restored', () => (database.isRestoring = true)],
    ['has other tables', () => moveTo('tables')],
    ['has no origin', () => (database.origin = null)],
    ['has no row', () => (database.owner = null)],
    ['is marked as lost', () => (database.isMarkedLost = true)],
  ])('refuses a store that %s, and does not take its damage for final', async (_what, change) => {
    expect(await active.watch.mayBeReplaced(active.name)).toBe(false);
    await change();
    await expect(active.watch.assertSameTables(database)).rejects.toMatchObject(FENCED);
    expect(await active.watch.mayBeReplaced(active.name)).toBe(true);
  });

  it.each([
    ['has another owner', () => database.claim('other')],
    ['lacks a write', () => database.disk.entries.pop()],
    ['was promoted in place', () => editOrigin({ server: 'other' })],
  ])('does not load a store that %s', async (_what, change) => {
    change();
    await expect(active.load()).rejects.toMatchObject(FENCED);
    expect(await active.watch.mayBeReplaced(active.name)).toBe(true);
  });
});

describe('a copy of the files starts a new history', () => {
  it.each<readonly [string, () => unknown, () => unknown]>([
    ['a write', () => write(), () => null],
    ['a claim', () => database.claim('other'), () => null],
    ['a claim, whose epoch it has reached again', () => database.claim('other'), () => database.claim('third')],
    ['a write, whose index it has reached again', () => write(), () => new LogWriter(database, clock).start()],
    ['a term', () => (database.disk.hardState = { ...database.disk.hardState, currentTerm: term(9) }), () => null],
    ['its origin', () => null, () => (database.origin = null)],
    ['its id', () => null, () => editOrigin({ storeId: (database.disk.identity.storeId = 'other') })],
    ['a history', () => ((database.isMarkedLost = true), active.takeOver()), () => null],
  ])('if a standby finds that it lacks %s', async (_what, onOriginal, onCopy) => {
    const copy = database.copy('run');
    await onOriginal();
    await standby.beat();
    // As from a table that is too large to be read with each heartbeat.
    standby.watch.saw({ ...database.sighting, end: null }, database.view);
    standby.watch.saw({ ...database.sighting, origin: null }, database.view);
    await moveTo(copy);
    onCopy();
    await standby.beat();
    expect(await newcomer().takeOver()).toMatchObject({ verdict: { renamesHistory: true }, mayBeRestart: false });
  });

  it.each([
    [0, false],
    [1, true],
  ])('if the note on this machine has %i entries more: %s', async (more, renamesHistory) => {
    await moveTo('run');
    const next = newcomer();
    next.note = { storeId: database.end.storeId, term: term(1), keptIndex: logIndex(database.end.lastIndex + more) };
    expect(await next.takeOver()).toMatchObject({ verdict: { renamesHistory } });
  });

  it('but not again for a process that has missed the last one', async () => {
    const copy = database.copy('server');
    for (let count = 0; count < 5; count += 1) write();
    await moveTo(copy);
    await standby.takeOver();
    await standby.takeOver();
    expect(await active.takeOver()).toBeNull();
  });
});

describe('a store that does not record its place', () => {
  it.each([
    ['0.6', undefined, 'continues'],
    ['0.6', 'run', 'jump'],
    ['0.6', 'tables', 'new history'],
    ['a lone node', undefined, 'continues'],
    ['a lone node', 'run', 'jump'],
    ['a lone node', 'server', 'new history'],
    ['a lone node', 'tables', 'new history'],
    ['a restore', undefined, 'new history'],
  ] as const)('left by %s, after a change of %s: %s', async (source, move, outcome) => {
    if (source === '0.6') editOrigin({ place: null });
    else database.origin = null;
    if (source === 'a restore') database.disk.hardState = { currentTerm: term(1), votedFor: null };
    await moveTo(database.copy(move));
    expect(await outcomeOf(newcomer().takeOver())).toBe(outcome);
  });

  it.each([
    ['has seen served here', 'active', true, Infinity, 'continues'],
    ['has only seen loaded', 'loading', true, Infinity, 'jump'],
    ['has seen with a dead owner', 'active', false, Infinity, 'jump'],
    ['finds written in the future', 'active', false, -1, 'jump'],
    ['finds written just now', 'active', false, 0, 'continues'],
  ] as const)('which the new process %s', async (_what, state, isAlive, ageMs, outcome) => {
    editOrigin({ place: null });
    await active.beat(state);
    if (!isAlive) database.sessions.clear();
    const next = newcomer();
    await next.beat();
    database.claim(next.name);
    expect(await outcomeOf(next.prepare({ msSinceLastWrite: async () => ageMs }))).toBe(outcome);
  });

  it('needs no second jump under the process that has approved it', async () => {
    await moveTo('run', active);
    expect(await outcomeOf(active.prepare())).toBe('jump');
    editOrigin({ place: null });
    expect(await outcomeOf(active.prepare({ msSinceLastWrite: async () => Infinity }))).toBe('continues');
  });

  it.each(['server', 'tables'] as const)(
    'has no witness in a process that has seen it only on other %s',
    async (move) => {
      editOrigin({ place: null });
      await moveTo(move, active);
      const next = newcomer();
      await next.beat();
      await next.watch.testify(database.copy('run'));
      expect(next.watch.report.from).toBeNull();
    },
  );

  it('is the only kind for which a recent write counts as proof', async () => {
    await moveTo('run');
    new LogWriter(database, clock).start();
    expect(await outcomeOf(newcomer().takeOver())).toBe('jump');
  });
});
