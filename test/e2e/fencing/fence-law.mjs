// The law: a callback stores nothing after a higher token has passed. This file imports no query library and no SDK, so that it runs with any version of them.
import assert from 'node:assert/strict';
import { setTimeout as delay } from 'node:timers/promises';
import * as fc from 'fast-check';

/** `n` orders the writes of both holders. */
export const WRITES_TABLE_SQL = 'CREATE TABLE writes (n serial, resource text, token int)';
export const SOURCES = ['pool', 'client', 'dataSource', 'queryRunner'];

const ENDS = ['COMMIT', 'ROLLBACK', 'COMMIT AND CHAIN', 'ROLLBACK AND CHAIN', 'SELECT 1; COMMIT', 'COMMIT; BEGIN'];
const step = fc.constantFrom('write', 'overtake', 'nested', 'BEGIN', 'SELECT 1 / 0', ...ENDS);
const some = fc.array(step, { maxLength: 2 });
/** Most programs lose their transaction, are overtaken and write, with other steps in between. */
const program = fc
  .tuple(
    some,
    fc.constantFrom('write', ...ENDS),
    fc.constantFrom('overtake', 'overtakeSlowly', 'write'),
    fc.constantFrom('write', 'write', 'nested'),
    some,
  )
  .map((parts) => parts.flat());

/** Runs generated callbacks with token 1 against a rival with token 2. Returns how many calls had each outcome. */
export async function checkLaw({ source, seed, numRuns, ...libraries }) {
  const world = await connect(source, libraries);
  const outcomes = { resolved: 0, stale: 0, failed: 0 };
  let count = 0;
  const property = fc.property(program, async (steps) => {
    outcomes[await new Run(world, `${source}/${count++}`).check(steps)]++;
  });
  // Cases that once broke the law, and the same without a rival.
  const examples = ['ROLLBACK', 'COMMIT', 'COMMIT AND CHAIN'].flatMap((start) => [
    [[start, 'overtake', 'write', 'COMMIT']],
    [[start, 'write']],
  ]);
  try {
    await fc.assert(property, { seed, examples, numRuns: examples.length + numRuns });
  } finally {
    await world.close();
  }
  return outcomes;
}

async function connect(source, { sdk, pg, DataSource, url }) {
  const options = { connectionString: url, options: '-c synchronous_commit=off' };
  const [client, rival, observer] = [0, 1, 2].map(() => new pg.Client(options));
  const pool = new pg.Pool({ ...options, max: 1, idleTimeoutMillis: 0 });
  const dataSource = new DataSource({ type: 'postgres', url, extra: { ...options, max: 1 } });
  await Promise.all([client.connect(), rival.connect(), observer.connect(), dataSource.initialize()]);
  const queryRunner = dataSource.createQueryRunner();
  const sql = { pool, client, dataSource, queryRunner }[source];
  const close = () => Promise.all([...[client, rival, observer, pool].map((each) => each.end()), dataSource.destroy()]);
  return { sdk, sql, rival, observer, close };
}

class Run {
  written = 0;
  sent = [];
  hasSettled = false;
  /** @type {Promise<void> | null} The rival's transaction, once it has begun. */
  overtaking = null;

  constructor(world, resource) {
    Object.assign(this, { world, resource, fence: { resource, token: 1 } });
  }

  async check(steps) {
    const { sdk, sql, observer } = this.world;
    const body = async (db) => {
      for (const each of steps) await this.take(each, db);
    };
    const [{ status, reason }] = await Promise.allSettled([sdk.fencedWrite(sql, this.fence, body)]);
    const refusal = sdk.isStaleFencingToken(reason) ? 'stale' : 'failed';
    const outcome = status === 'fulfilled' ? 'resolved' : refusal;
    this.hasSettled = true;
    await this.overtaking;
    const { rows } = await observer.query('SELECT token FROM writes WHERE resource = $1 ORDER BY n', [this.resource]);
    const order = rows.map(({ token }) => token).join('');
    assert.doesNotMatch(order, /21/, 'a stale write is stored');
    if (outcome === 'stale') assert.match(order, /2/, 'the highest token was refused');
    if (outcome === 'resolved' && !this.sent.some((text) => /ROLLBACK|1 \/ 0/.test(text)))
      assert.equal(order.replace('2', '').length, this.written, 'a write that reported success is missing');
    if (this.sent.length === 0)
      assert.notEqual(outcome, 'failed', `a callback that left the transaction alone failed: ${reason?.stack}`);
    assert.equal(await this.sessions(`state LIKE 'idle in transaction%'`), 0, 'a transaction stayed open');
    return outcome;
  }

  async take(name, db) {
    if (name.startsWith('overtake')) return this.overtake(name === 'overtakeSlowly');
    if (name === 'write' || name === 'nested') {
      const writing =
        name === 'write' ? this.insert(db) : this.world.sdk.fencedWrite(db, this.fence, (inner) => this.insert(inner));
      // The program goes on after a refusal, so that its later steps are tried too.
      return writing.then(
        () => void this.written++,
        (error) => (/has ended/.test(error.message) && this.sent.length > 0 ? undefined : Promise.reject(error)),
      );
    }
    this.sent.push(name);
    return db.query(name).catch(() => undefined);
  }

  /** Returns when the rival has written or has to wait. A slow one commits only when the call waits for it or has settled. */
  async overtake(isSlow) {
    if (this.overtaking !== null) return;
    const { sdk, rival } = this.world;
    const isAnyBlocked = async () => (await this.sessions(`cardinality(pg_blocking_pids(pid)) > 0`)) > 0;
    const progress = { hasWritten: false };
    this.overtaking = (async () => {
      const write = `INSERT INTO writes (resource, token) VALUES ('${this.resource}', 2)`;
      await rival.query(`BEGIN; ${sdk.fenceSql({ ...this.fence, token: 2 })}; ${write}${isSlow ? '' : '; COMMIT'}`);
      progress.hasWritten = true;
      if (!isSlow) return;
      while (!this.hasSettled && !(await isAnyBlocked())) await delay(1);
      await rival.query('COMMIT');
    })();
    while (!progress.hasWritten && !(await isAnyBlocked())) await delay(1);
  }

  insert(db) {
    return db.query('INSERT INTO writes (resource, token) VALUES ($1, 1)', [this.resource]);
  }

  async sessions(condition) {
    const text = `SELECT FROM pg_stat_activity WHERE datname = current_database() AND ${condition}`;
    return (await this.world.observer.query(text)).rowCount;
  }
}
