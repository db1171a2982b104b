// What a process concludes from incomplete or late evidence, and what it tells the operator.
import { beforeEach, describe, expect, it, vi } from 'vitest';
import { SimulatedDatabase, type Move } from './test-support/simulated-database.js';
import { StoryClock } from './test-support/story-clock.js';
import { WatchHost } from './test-support/watch-host.js';

let clock: StoryClock;
let database: SimulatedDatabase;
let active: WatchHost;
let standby: WatchHost;

beforeEach(async () => {
  clock = new StoryClock();
  database = new SimulatedDatabase(clock);
  [active, standby] = [newcomer(), newcomer()];
  await standby.beat();
  await active.takeOver();
  await standby.beat();
});

const newcomer = (): WatchHost => new WatchHost(database, clock);
const forgetPlace = (): void => void (database.origin &&= { ...database.origin, place: null });

async function moveTo(move: Move, ...reporters: readonly WatchHost[]): Promise<void> {
  active.database = standby.database = database = database.copy(move);
  for (const each of reporters) await each.beat();
}

async function claimedByNewcomer(): Promise<WatchHost> {
  const next = newcomer();
  await next.beat();
  database.claim(next.name);
  return next;
}

describe('a roll call', () => {
  it('does not start its wait again for a new session', async () => {
    await moveTo('run', standby);
    await clock.advance(60_000);
    database.sessions.clear();
    expect(await standby.takeOver()).toMatchObject({
      reason: expect.stringMatching(/^its server was restarted.*, and a process did not confirm/),
    });
    expect(clock.nowMs()).toBeLessThan(60_200);
  });

  it('is still answered after the active process has had a heartbeat at a place that it has not approved', async () => {
    const { place } = standby.watch.report;
    await moveTo('run', active, standby);
    expect(standby.watch.report.from).toMatchObject({ place });
  });

  it('keeps the lineage after a loss in place, if a process still knows the store from elsewhere', async () => {
    await moveTo('run');
    await standby.takeOver();
    await active.beat();
    database.isMarkedLost = true;
    expect(await standby.takeOver()).toMatchObject({ verdict: { renamesHistory: true } });
    expect(standby.watch.lineage).toBe(active.watch.lineage);
  });

  it('is not needed to refuse a copy that lacks a write', async () => {
    await moveTo('run');
    database.disk.entries.pop();
    await expect(active.load()).rejects.toThrow('is a copy: it lacks log entry');
  });
});

it('does not erase a loss that is marked while the tokens jump', async () => {
  await moveTo('run', active);
  await active.prepare({ keepsLeases: async () => void (database.isMarkedLost = true) });
  expect(database.isMarkedLost).toBe(true);
});

describe('a store that does not record its place', () => {
  beforeEach(async () => {
    forgetPlace();
    await moveTo('run');
    await clock.advance(10_000);
  });

  it.each([
    ['just after', 1, null],
    ['at', 0, { mayBeRestart: true }],
  ])('and was last written %s the start of its server, however slow its log is', async (_when, afterMs, found) => {
    const next = await claimedByNewcomer();
    const msSinceLastWrite = async (): Promise<number> => {
      await clock.advance(3_000);
      return clock.nowMs() - database.fingerprints.run - afterMs;
    };
    expect({ found: await next.prepare({ msSinceLastWrite }) }).toMatchObject({ found });
  });

  it('is not asked for its last write after a known loss', async () => {
    database.isMarkedLost = true;
    const msSinceLastWrite = vi.fn(async () => 0);
    expect(await (await claimedByNewcomer()).prepare({ msSinceLastWrite })).toMatchObject({ mayBeRestart: false });
    expect(msSinceLastWrite).not.toHaveBeenCalled();
  });

  it('is not taken for a new one if it has an origin, but no term yet', async () => {
    const { hardState, entries } = new SimulatedDatabase(clock).disk;
    Object.assign(database.disk, { hardState, entries });
    database.claim('an owner without standbys');
    expect(await (await claimedByNewcomer()).prepare()).toMatchObject({ mayBeRestart: true });
  });
});

describe('a process', () => {
  it('concludes nothing from a store without a row, and may not serve it', async () => {
    database.owner = null;
    await standby.watch.testify(database);
    expect(standby.warnings).toEqual([]);
    await expect(active.prepare()).rejects.toMatchObject({ code: 'fenced' });
  });

  it.each(['claim', 'end'])('concludes nothing from a first heartbeat that has read no %s', async (field) => {
    const next = newcomer();
    await next.watch.testify(database);
    next.watch.saw({ ...database.sighting, [field]: null }, database.view);
    expect(await next.takeOver()).toBeNull();
  });

  it('knows no original before it has served', async () => {
    expect(await standby.watch.isOriginal(database)).toBe(false);
  });

  it('says which server it goes on with', async () => {
    await moveTo('server', standby, active);
    await active.load();
    expect(active.details).toEqual({ server: `${database.fingerprints.server}` });
  });

  it('says what a copy lacks, and why it refuses the store after that', async () => {
    database.disk.entries.pop();
    await standby.watch.testify(database);
    expect(standby.details).toEqual({ reason: expect.stringContaining('it lacks log entry') });
    await expect(active.watch.assertSameTables(database)).rejects.toThrow('has declared it one');
  });
});
