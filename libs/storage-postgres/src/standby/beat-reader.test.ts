import type { ListedProcess } from '@latchkey/replica';
import { describe, expect, it } from 'vitest';
import { BeatReader, type BeatRow } from './beat-reader.js';

type Fields = Partial<ListedProcess>;

const OWNER: Fields = { id: 'a', state: 'active', hasReachedOwner: true, isPooled: false };
const STANDBY: Fields = { ...OWNER, id: 'b', state: 'standby' };

/** The heartbeat keys of the entries are 1, 2 and so on. */
const entries = (...listed: Fields[]): unknown => listed.map((entry, at) => [at + 1, entry]);

function response(heartbeats: string, parts: Record<string, unknown>): BeatRow {
  const changes = Object.entries(parts).map(([name, value]) => [name, `${name} ${JSON.stringify(value)}`, value]);
  return { b: `${heartbeats}\n${JSON.stringify(changes)}` };
}

const read = (heartbeats: string, ...listed: Fields[]) =>
  new BeatReader().read(response(heartbeats, { owner: 'a', entries: entries(...listed) }));

describe('the response to a heartbeat', () => {
  it.each([
    ['1a 2', ['1 1a', '2 2']],
    [' 2', [null, '2 2']],
    ['0 ', ['1 0', null]],
  ])('"%s" gives each process its own heartbeat, or none without a session', (line, heartbeats) => {
    expect(read(line, OWNER, STANDBY).processes.map(({ heartbeat }) => heartbeat)).toEqual(heartbeats);
  });

  it('keeps the parts that have not changed, and asks with the digests of the latest', () => {
    const reader = new BeatReader();
    reader.read(response('2', { owner: 'a', unlistedHeartbeat: null, entries: entries({ id: 'a' }) }));
    expect(reader.read({ b: '4' })).toMatchObject({ owner: 'a', processes: [{ id: 'a', heartbeat: '1 4' }] });
    expect(reader.read(response('4', { owner: 'b' }))).toMatchObject({ owner: 'b', unlistedHeartbeat: null });
    expect(reader.digests).toEqual(['owner "b"', 'unlistedHeartbeat null', 'entries [[1,{"id":"a"}]]']);
  });

  it.each([
    ['a a', false, true],
    ['b a', true, true],
    ['a b', false, false],
    [' ', false, true],
  ])('"%s" asks for logins: %s, and has a stale one: %s', (line, isLoginWanted, isLoginStale) => {
    const processes = [{ isLoginStale: false }, { isLoginStale }];
    expect(read(line, OWNER, STANDBY)).toMatchObject({ isLoginWanted, processes, needsBeacon: false });
  });

  it('asks for beacons beside a process that reads only advisory locks', () => {
    expect(read('2 2', { id: 'a', state: 'active' }, STANDBY)).toMatchObject({ needsBeacon: true });
  });
});
