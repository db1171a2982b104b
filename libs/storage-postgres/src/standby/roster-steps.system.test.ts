// @module-tag postgres
import { randomUUID } from 'node:crypto';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { LogStoreError, type CopyWatch, type ProcessEntry } from '@latchkey/replica';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { createDatabase, queryOnce, testPostgres, urlOfDatabase } from '../../../../test/support/postgres.js';
import { scratchDirectory } from '../../../../test/support/scratch.js';
import { TcpProxy } from '../../../../test/support/tcp-proxy.js';
import { KeptSessions } from '../connection/pooler/kept-sessions.js';
import { sessionName } from '../connection/pooler/session-names.js';
import { StoreConnection } from '../connection/store-connection.js';
import { takeReserved } from '../connection/takeover-connections.js';
import { IDENTITY_TABLE, PROCESS_TABLE, SCHEMA, STORE_TABLE } from '../schema-names.js';
import { CLUSTER, failureOf, N1 } from '../test-support/log-stores.js';
import { PostgresRoster, type PostgresRosterOptions } from './postgres-roster.js';
import { RosterSession } from './roster-session.js';

const GONE = { code: 'unavailable', summary: 'the store is missing or incomplete' };

function join(url: string, options: Partial<PostgresRosterOptions> & { lockCheckIntervalMs?: number } = {}) {
  const roster = new PostgresRoster({ url, nodeId: N1, clusterId: CLUSTER, ...options });
  onTestFinished(() => roster.close());
  const entry: ProcessEntry = {
    id: randomUUID(),
    name: 'a',
    contact: { addresses: [], publicKey: 'a' },
    build: { version: '0.7.0', maxClusterVersion: 9 },
    state: 'standby',
    reachesActive: true,
    hasReachedOwner: true,
  };
  return { roster, entry, id: entry.id, beat: () => roster.beat(entry) };
}

/** A process that has claimed a new store, and has seen that. */
async function ownerAt(...given: Parameters<typeof join>) {
  const owner = join(...given);
  await owner.beat();
  await owner.roster.claim(owner.id, null);
  expect((await owner.beat()).owner).toBe(owner.id);
  return owner;
}

function fakeCopies() {
  const fake = { report: { question: 'q' }, testify: vi.fn(async () => undefined), saw: vi.fn() };
  // The roster uses no other member.
  return { ...fake, copies: fake as unknown as CopyWatch };
}

/** Follows the connections from now on. Timers stand still, because a slow step would open further ones. */
function watchConnections() {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'setInterval', 'clearInterval'] });
  const [open, end] = [vi.spyOn(StoreConnection, 'open').mockClear(), vi.spyOn(StoreConnection.prototype, 'end')];
  onTestFinished(() => void vi.useRealTimers().restoreAllMocks());
  return async (): Promise<string[]> => {
    const connections = await Promise.all(open.mock.results.map(({ value }) => value));
    await nextTurn();
    return open.mock.calls.map(([, name], at) => {
      const purpose = name.split(' ')[2] ?? 'log';
      return end.mock.contexts.includes(connections[at]) ? `${purpose} ended` : purpose;
    });
  };
}

describe('the check of the setup', () => {
  it('waits for a server that is down, but not for a database that does not exist', async () => {
    await join(`postgres://latchkey@/latchkey?host=${scratchDirectory()}`).roster.checkSetup();
    const { roster } = join(urlOfDatabase((await testPostgres()).url, 'absent'));
    expect((await failureOf(roster.checkSetup())).message).toContain('CREATE DATABASE');
  });

  it("leaves its connection to the heartbeat, and refuses another cluster's store, as a claim does", async () => {
    const [url, connections] = [await createDatabase(), watchConnections()];
    const [a, other] = [join(url), join(url, { clusterId: 'other' })];
    await a.roster.checkSetup();
    expect(await connections()).toEqual(['heartbeat']);
    await a.roster.claim(a.id, null);
    expect(await failureOf(other.roster.checkSetup())).toMatchObject({ code: 'foreign' });
    expect(await failureOf(other.roster.claim(other.id, a.id))).toMatchObject({ code: 'foreign' });
    expect((await a.beat()).owner).toBe(a.id);
    await a.roster.close();
    expect(await connections()).toEqual(['heartbeat ended', 'claim ended', 'heartbeat ended', 'claim ended']);
  });
});

describe('a heartbeat', () => {
  it('hears of a new process, forgets one only once, and asks for logins only if told to', async () => {
    const url = await createDatabase();
    const [a, b] = [await ownerAt(url), join(url)];
    const heard = new Promise<void>((resolve) => a.roster.onChange(resolve));
    await b.beat();
    await heard;
    const active = { ...a.entry, state: 'active' } as const;
    await a.roster.beat(active);
    expect(await b.beat()).toMatchObject({ isLoginWanted: false });
    await a.roster.beat(active, true);
    expect(await b.beat()).toMatchObject({ isLoginWanted: true });
    const forget = vi.spyOn(RosterSession.prototype, 'forget');
    onTestFinished(() => forget.mockRestore());
    a.roster.forget([b.id]);
    expect((await a.beat()).processes).toMatchObject([{ id: a.id }]);
    await a.beat();
    expect(forget).toHaveBeenCalledOnce();
  });

  it('follows the testimony of each new session, and starts none once the process stops', async () => {
    const [url, connections, { copies, testify, saw, report }] = [
      await createDatabase(),
      watchConnections(),
      fakeCopies(),
    ];
    const [a, refusal] = [join(url, { copies }), new LogStoreError('unavailable', 'the database has changed')];
    testify.mockRejectedValueOnce(refusal);
    await expect(a.beat()).rejects.toBe(refusal);
    expect(await queryOnce(url, `SELECT FROM ${PROCESS_TABLE}`)).toEqual([]);
    await a.beat();
    const view = await a.beat();
    expect(view.processes).toMatchObject([{ report }]);
    expect(saw).toHaveBeenLastCalledWith(expect.objectContaining({ place: expect.any(String) }), view);
    saw.mockImplementationOnce(() => {
      throw refusal;
    });
    await expect(a.beat()).rejects.toBe(refusal);
    testify.mockImplementationOnce(() => a.roster.close().then(() => undefined));
    expect(await failureOf(a.beat())).toMatchObject({ code: 'unavailable', message: 'the process is stopping' });
    expect(await connections()).toEqual(['heartbeat ended', 'heartbeat ended', 'heartbeat ended']);
  });

  it('takes no empty store for the one that it has seen', async () => {
    const [url, { copies, testify }] = [await createDatabase(), fakeCopies()];
    const a = await ownerAt(url, { copies });
    await queryOnce(url, `UPDATE ${IDENTITY_TABLE} SET owner = NULL`);
    expect(await failureOf(a.beat())).toMatchObject(GONE);
    await queryOnce(url, `DROP SCHEMA ${SCHEMA} CASCADE`);
    expect(await failureOf(a.beat())).toMatchObject({ ...GONE, cause: { code: '42P01' } });
    expect(await queryOnce(url, `SELECT FROM pg_namespace WHERE nspname = '${SCHEMA}'`)).toEqual([]);
    await join(url).beat();
    expect(await failureOf(a.beat())).toMatchObject(GONE);
    expect(testify).toHaveBeenCalledOnce();
  });
});

describe('a claim', () => {
  it("opens the takeover's connections, keeps their turns only in a queue, and ends them if it loses", async () => {
    const [url, { copies }] = [await createDatabase(), fakeCopies()];
    let { id: owner } = await ownerAt(url);
    for (const isQueued of [false, true]) {
      const [b, connections] = [join(url, { copies }), watchConnections()];
      const keeps = [vi.spyOn(KeptSessions.prototype, 'add'), vi.spyOn(RosterSession.prototype, 'join')];
      vi.spyOn(RosterSession.prototype, 'isQueued', 'get').mockReturnValue(isQueued);
      await b.roster.claim(b.id, randomUUID());
      expect(await connections()).toEqual(['claim ended', 'claim ended', 'log ended']);
      expect((await b.beat()).owner).toBe(owner);
      await b.roster.claim(b.id, owner);
      expect((await connections()).slice(3)).toEqual(['heartbeat', 'claim', 'claim', 'log']);
      expect(keeps.map(({ mock }) => mock.calls.length)).toEqual(isQueued ? [3, 1] : [0, 0]);
      expect((await b.beat()).owner).toBe(b.id);
      const next = await takeReserved(url, 'step');
      expect(next).not.toBeNull();
      await Promise.all([next?.end(), b.roster.close()]);
      expect((await connections()).filter((line) => !line.endsWith('ended'))).toEqual([]);
      owner = b.id;
    }
  });

  it('leaves a store alone that is being restored', async () => {
    const url = await createDatabase();
    const [a, b] = [join(url), join(url)];
    await a.beat().then(b.beat);
    await queryOnce(url, `ALTER TABLE ${PROCESS_TABLE} DROP CONSTRAINT process_pkey`);
    expect((await failureOf(a.roster.claim(a.id, null))).message).toContain('the store is incomplete');
    expect(await queryOnce(url, `SELECT FROM ${STORE_TABLE}`)).toEqual([]);
    await queryOnce(url, `DELETE FROM ${PROCESS_TABLE}`);
    expect(await failureOf(a.beat())).toMatchObject(GONE);
    await queryOnce(url, `DROP TABLE ${STORE_TABLE} CASCADE`);
    expect(await failureOf(b.beat())).toMatchObject({ code: 'corrupt' });
    for (const call of [() => a.roster.claim(a.id, null), a.beat])
      expect((await failureOf(call())).message).toContain('the store is incomplete');
  });
});

it('a new heartbeat and a claim end a stalled session of the owner that blocks them', async () => {
  const url = await createDatabase();
  const [a, b] = [await ownerAt(url), join(url, { lockCheckIntervalMs: 20 })];
  for (const [statement, call] of [
    [`LOCK TABLE ${STORE_TABLE}`, b.beat],
    [`UPDATE ${STORE_TABLE} SET current_term = 1`, () => b.roster.claim(b.id, a.id)],
  ] as const) {
    const stalled = await StoreConnection.open(url, sessionName(N1, 'log'));
    onTestFinished(() => stalled.destroy());
    await stalled.client.query(`BEGIN; ${statement}`);
    await call();
  }
  expect((await a.beat()).owner).toBe(b.id);
});

it('a claim and a new heartbeat give up a link that has gone silent', async () => {
  const url = new URL(`${await createDatabase()}?query_timeout=600000`);
  await using proxy = await TcpProxy.into(url);
  const a = await ownerAt(url.href, { lockCheckIntervalMs: 20 });
  vi.spyOn(RosterSession.prototype, 'beat').mockRejectedValueOnce(new Error('lost'));
  expect(await failureOf(a.beat())).toMatchObject({ summary: 'there is no connection to the database' });
  const [open, now] = [StoreConnection.open.bind(StoreConnection), performance.now.bind(performance)];
  onTestFinished(() => void vi.restoreAllMocks());
  vi.spyOn(performance, 'now').mockImplementation(() => 100 * now());
  for (const call of [() => a.roster.claim(randomUUID(), a.id), a.beat]) {
    vi.spyOn(StoreConnection, 'open').mockImplementationOnce(async (...given) => {
      const connection = await open(...given);
      proxy.silenceOpenConnections();
      return connection;
    });
    expect(await failureOf(call())).toMatchObject({ code: 'unavailable' });
  }
});
