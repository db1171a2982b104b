import { describe, expect, it } from 'vitest';
import { StaleFencingTokenError, fencedWrite } from './fence-guard.js';
import type { SqlRunner } from './sql-runner.js';

const FENCE = { resource: 'orders/42', token: 7 };

/** Answers the fence's statement as told, everything else with nothing, and notes each statement that is not a read. */
function database(fenceAnswer: unknown): SqlRunner & { readonly asked: string[] } {
  const asked: string[] = [];
  return {
    asked,
    query: (text) => {
      if (!text.startsWith('SELECT')) asked.push(text.split(' ')[0] ?? '');
      return Promise.resolve(text.startsWith('INSERT') ? fenceAnswer : { rows: [] });
    },
  };
}

describe('fenced write (FAILURE-MODES 36)', () => {
  it('writes between the fence and the commit when the token is the newest', async () => {
    const sql = database({ rows: [{ token: '7' }] });
    await fencedWrite(sql, FENCE, (client) => client.query('WRITE'));
    expect(sql.asked).toEqual(['BEGIN', 'INSERT', 'WRITE', 'COMMIT']);
  });

  it('writes nothing when a newer token has been seen', async () => {
    const sql = database({ rows: [] });
    await expect(fencedWrite(sql, FENCE, (client) => client.query('WRITE'))).rejects.toBeInstanceOf(
      StaleFencingTokenError,
    );
    expect(sql.asked).toEqual(['BEGIN', 'INSERT', 'ROLLBACK']);
  });

  it('is no success when Postgres rolled back because an error was caught in it', async () => {
    const sql = database({ rows: [{ token: '7' }] });
    const aborted = {
      ...sql,
      query: (text: string) => (text === 'COMMIT' ? Promise.resolve({ command: 'ROLLBACK' }) : sql.query(text)),
    };
    await expect(fencedWrite(aborted, FENCE, (_client) => Promise.resolve())).rejects.toThrow('nothing was written');
  });

  it('understands the rows alone, as TypeORM answers them', async () => {
    const stale = database([]);
    await expect(fencedWrite(stale, FENCE, (client) => client.query('WRITE'))).rejects.toBeInstanceOf(
      StaleFencingTokenError,
    );
  });

  it.each([[[[], 0]], [{ rows: [{}] }], [[{ token: '8' }]], [undefined]])(
    'writes nothing after the result %j',
    async (result) => {
      const sql = database(result);
      await expect(fencedWrite(sql, FENCE, (client) => client.query('WRITE'))).rejects.toThrow(
        /older|cannot be checked/,
      );
      expect(sql.asked).not.toContain('WRITE');
    },
  );

  it('throws the error of the write, not of what follows it', async () => {
    const sql = database({ rows: [{ token: '7' }] });
    const failing = {
      ...sql,
      query: (text: string) => (text === 'ROLLBACK' ? Promise.reject(new Error('gone')) : sql.query(text)),
    };
    const write = (_client: SqlRunner): Promise<never> => Promise.reject(new Error('constraint'));
    await expect(fencedWrite(failing, FENCE, write)).rejects.toThrow('constraint');
  });
});
