import { describe, expect, it, onTestFinished } from 'vitest';
import { codeBlocks } from '../../../repo/docs/documents.js';
import { readSource } from '../../../repo/rules/source-files.js';
import type { Variables } from '../../../support/launcher/program.js';
import { createManagedDatabase } from '../../../support/managed-postgres.js';
import { queryOnce } from '../../../support/postgres.js';
import { loopbackServer, TcpProxy, type Side } from '../../../support/tcp-proxy.js';
import { dump, restore, sibling } from './dumps.js';
import { PairProcess } from '../pair.js';
import { expectNewHistory, expectSameHistory, ManualProcess, serve } from './manual-process.js';

const PLAIN = { LATCHKEY_STANDBY: 'false' };

/** Lets a number of writes reach the database, and nothing after the last, not even its response. */
class DyingWire extends TcpProxy {
  writesLeft = Infinity;

  static override async to(port: number): Promise<DyingWire> {
    return new DyingWire(await loopbackServer(), port);
  }

  protected override filter(): (side: Side, bytes: Buffer) => boolean {
    return (side, bytes) => {
      if (this.writesLeft === 0) return false;
      if (side === 'request' && /INSERT|UPDATE|COMMIT/.test(bytes.toString('latin1'))) this.writesLeft -= 1;
      return true;
    };
  }
}

/** A database that has issued the tokens up to 42, and its dump from after token 3. */
async function dumpedEarly(variables: Variables = {}) {
  const database = await createManagedDatabase();
  const process = await serve(database.url, variables);
  await process.call('PUT', '/v1/config/app/limit', { value: 5 });
  const kept = await process.lock();
  const path = await dump(database);
  let last = kept;
  while (last.token < 42) last = await process.lock();
  return { database, process, kept, last, path };
}

async function restoredEarly(variables: Variables = {}, ...flags: readonly string[]) {
  const story = await dumpedEarly(variables);
  await story.process.stop();
  await restore(story.database, story.path, '--clean', ...flags);
  return story;
}

describe('a restored dump', { tags: ['postgres'] }, () => {
  it('issues larger tokens with or without standbys, however often it is restored', async () => {
    const { database, path, kept, last } = await restoredEarly();
    const plain = await serve(database.url, PLAIN);
    const next = await expectNewHistory(plain, kept, last);
    await plain.stop();
    await restore(database, path, '--clean');
    await expectNewHistory(await serve(database.url), kept, next);
  });

  it.each(['--single-transaction', '--jobs=2'])('is noticed if it predates the setting: %s', async (flag) => {
    const { database, kept, last } = await restoredEarly(PLAIN, flag);
    await expectNewHistory(await serve(database.url), kept, last);
  });

  it('is not suspected when the setting is turned on for the original', async () => {
    const { database, last } = await dumpedEarly(PLAIN);
    await queryOnce(database.url, 'VACUUM (FULL, FREEZE)');
    await expectSameHistory(await serve(database.url), last);
  });

  it('loses the mark that a process without the setting has left', async () => {
    const { database, process, path, kept, last } = await dumpedEarly(PLAIN);
    // Such a process creates the tables again if it finds none.
    await restore(database, path, '--clean', '--single-transaction');
    await process.stop();
    const marks = () => queryOnce(database.url, 'SELECT lost FROM latchkey.identity');
    expect(await marks()).toEqual([{ lost: 'corrupt' }]);
    await expectNewHistory(await serve(database.url), kept, last);
    expect(await marks()).toEqual([{ lost: null }]);
  });

  it('is left alone until its restore has finished', async () => {
    const { database, process, path, kept, last } = await dumpedEarly();
    await queryOnce(database.adminUrl, 'DROP SCHEMA latchkey CASCADE');
    await process.refusesAsCopy();
    for (const section of ['pre-data', 'data']) {
      await restore(database, path, `--section=${section}`);
      const summary = expect.stringMatching(section === 'data' ? /^the store is incomplete$/ : /let it finish/);
      for (const each of [process, new ManualProcess(database.url)])
        await expect(each.claim()).rejects.toMatchObject({ code: 'unavailable', summary });
    }
    await restore(database, path, '--section=post-data');
    await expectNewHistory(await process.serve(), kept, last);
  });

  it('is waited for while it lacks rows, which in the original are damage', async () => {
    const { database, process, path, kept, last } = await dumpedEarly();
    const failureWithoutLog = async (): Promise<unknown> => {
      await queryOnce(database.url, 'TRUNCATE latchkey.log_batch');
      await process.claim();
      const { logStore } = await process.guard.stores(process.id);
      const loading = process.guard.prepare(process.id).then(() => logStore.load());
      onTestFinished(() => logStore.close());
      return loading.catch((error: unknown) => process.guard.explain(process.id, error));
    };
    await process.claim();
    expect(await failureWithoutLog()).toMatchObject({ code: 'corrupt' });
    await restore(database, path, '--clean');
    expect(await failureWithoutLog()).toMatchObject({ code: 'unavailable' });
    await restore(database, path, '--data-only', '--table=log_segment_1');
    await expectNewHistory(await process.serve(), kept, last);
  });

  it('starts its new history after whichever write the first attempt is cut off', async () => {
    const { database, path, kept, ...story } = await restoredEarly();
    let { last } = story;
    const url = new URL(database.url);
    await using wire = await DyingWire.to(Number(url.port));
    url.port = String(wire.port);
    let writes = 0;
    for (let isCut = true; isCut;) {
      wire.writesLeft = Infinity;
      const dying = new ManualProcess(url.href);
      await dying.claim();
      wire.writesLeft = writes += 1;
      isCut = await dying.guard.prepare(dying.id).then(
        () => false,
        () => true,
      );
      await dying.stop();
      const successor = await serve(database.url);
      last = await expectNewHistory(successor, kept, last);
      expect(await successor.call('GET', '/v1/config/app/limit')).toMatchObject({ value: 5 });
      await successor.stop();
      await restore(database, path, '--clean', '--single-transaction');
    }
    expect(writes).toBeGreaterThan(1);
  });
});

describe('a copy of the schema alone', { tags: ['postgres'] }, () => {
  it('is refused with a statement that lets a process start empty', async () => {
    const { database, path } = await dumpedEarly();
    const copy = await sibling(database, 'empty');
    await restore(copy, path, '--schema-only');
    const refusal = String(await new ManualProcess(copy.url).claim().catch((error: unknown) => error));
    expect(refusal).not.toContain('Finish its restore');
    const waiting = await PairProcess.launch(copy.url);
    const readiness = async (): Promise<string> => (await fetch(`${waiting.url}/readyz`)).text();
    await expect.poll(readiness).toMatch(/copy of the schema alone.*DROP SCHEMA/);
    expect(await readiness()).not.toContain(new URL(copy.url).username);
    await waiting.program.stop('SIGKILL');
    await queryOnce(copy.adminUrl, refusal.slice(refusal.indexOf('DROP SCHEMA')));
    expect((await (await serve(copy.url)).lock()).token).toBe(2);
  });
});

describe('a declared copy', { tags: ['postgres'] }, () => {
  it('stops the active process, and is refused while its revision is ahead of the clock', async () => {
    const { url } = await createManagedDatabase();
    const path = 'docs/reference/database-copies.md';
    const [copy = '', copyAbove = ''] = codeBlocks({ path, text: readSource(path) }, /^sql/).map(({ text }) => text);
    const process = await serve(url);
    await queryOnce(url, copyAbove);
    await process.refusesAsCopy();
    const ahead = await (await process.serve()).lock();
    expect(ahead.token).toBe(900_000_000_000_001);
    await queryOnce(url, copy);
    await expect(process.serve()).rejects.toThrow('its revision 900000000000001 is ahead of the clock');
    await queryOnce(url, copyAbove);
    await expectNewHistory(await process.serve(), ahead, ahead);
  });
});
