// The law: a fenced write that reports success was fenced. This file imports no query library and no SDK, so that it runs with any version of them.
import assert from 'node:assert/strict';
import { setTimeout as delay } from 'node:timers/promises';
import fc from 'fast-check';

/** `n` orders the writes of both holders. */
export const WRITES_TABLE_SQL = 'CREATE TABLE writes (n serial, resource text, token int)';
export const SOURCES = ['pool', 'client', 'dataSource', 'queryRunner', 'adapter', 'hiddenPool'];

const FORMS = {
  declared: (body) => (client) => body(client),
  none: (body, sql) => () => body(sql),
  default:
    (body, sql) =>
    (db = sql) =>
      body(db),
  wrapper:
    (body, sql) =>
    (...args) =>
      body(args[0] ?? sql),
};
const ENDS = ['COMMIT', 'ROLLBACK', 'COMMIT AND CHAIN', 'COMMIT; BEGIN'];
const step = fc.constantFrom('write', 'needPool', 'overtake', 'nested', 'BEGIN', 'SELECT 1 / 0', ...ENDS);
const some = fc.array(step, { maxLength: 2 });
/** Most programs lose their transaction, are overtaken and write, with other steps in between. */
const program = fc
  .tuple(
    some,
    fc.constantFrom('write', 'needPool', 'needPool', ...ENDS),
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
  const property = fc.asyncProperty(fc.constantFrom(...Object.keys(FORMS)), program, async (form, steps) => {
    outcomes[await new Run(world, `${source}/${count++}`, form).check(steps)]++;
  });
  // Cases that once broke the law, and the same without a rival.
  const examples = Object.keys(FORMS).flatMap((form) =>
    [['needPool'], ['ROLLBACK'], ['COMMIT'], ['COMMIT AND CHAIN']].flatMap((start) => [
      [form, [...start, 'overtake', 'write', 'COMMIT']],
      [form, [...start, 'write']],
    ]),
  );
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
  const pool = new pg.Pool({ ...options, max: source === 'pool' ? 1 : 2, idleTimeoutMillis: 0 });
  const dataSource = new DataSource({ type: 'postgres', url, extra: { ...options, max: 1 } });
  await Promise.all([client.connect(), rival.connect(), observer.connect(), dataSource.initialize()]);
  const hide = (target) => ({ query: (text, values) => target.query(text, values) });
  const queryRunner = dataSource.createQueryRunner();
  let sql = { pool, client, dataSource, queryRunner, adapter: hide(client) }[source];
  // On a busy machine, the SDK can take a hidden pool for one connection. It keeps its verdict for each object.
  while (sql === undefined) {
    const hidden = hide(pool);
    const [{ reason }] = await Promise.allSettled([
      sdk.fencedWrite(hidden, { resource: 'probe', token: 1 }, (_client) => delay(0)),
    ]);
    if (reason !== undefined) sql = hidden;
  }
  const close = () => Promise.all([...[client, rival, observer, pool].map((each) => each.end()), dataSource.destroy()]);
  return {
    sdk,
    sql,
    rival,
    observer,
    close,
    lends: sql === pool || sql === dataSource,
    hides: source === 'hiddenPool',
  };
}

class Run {
  written = 0;
  sent = [];
  isLent = false;
  hasUsed = false;
  hasNeededPool = false;
  isRacing = false;
  hasSettled = false;
  /** @type {Promise<void> | null} The rival's transaction, once it has begun. */
  overtaking = null;

  constructor(world, resource, form) {
    Object.assign(this, { world, resource, form, fence: { resource, token: 1 } });
  }

  async check(steps) {
    const { sdk, sql, observer, hides } = this.world;
    const body = async (db) => {
      this.isLent = db !== sql;
      for (const each of steps) await this.take(each, db);
    };
    const [{ status, reason }] = await Promise.allSettled([
      sdk.fencedWrite(sql, this.fence, FORMS[this.form](body, sql)),
    ]);
    const refusal = sdk.isStaleFencingToken(reason) ? 'stale' : 'failed';
    const outcome = status === 'fulfilled' ? 'resolved' : refusal;
    this.hasSettled = true;
    await this.overtaking;
    const { rows } = await observer.query('SELECT token FROM writes WHERE resource = $1 ORDER BY n', [this.resource]);
    const order = rows.map(({ token }) => token).join('');
    if (outcome === 'resolved') assert.doesNotMatch(order, /21/, 'a stale write reported success');
    // After the callback's own commit, a waiting rival can come between a check and its statement. The call then rejects.
    if (this.isLent && !(this.isRacing && this.sent.length > 0))
      assert.doesNotMatch(order, /21/, 'a stale write went through the lent connection');
    if (outcome === 'stale') assert.match(order, /2/, 'the highest token was refused');
    if (outcome === 'resolved' && !this.sent.includes('ROLLBACK') && !this.sent.includes('SELECT 1 / 0'))
      assert.equal(order.replace('2', '').length, this.written, 'a write that reported success is missing');
    if (this.sent.length === 0 && !(hides && this.form === 'declared'))
      assert.notEqual(outcome, 'failed', `a callback that left the transaction alone failed: ${reason?.stack}`);
    assert.equal(await this.sessions(`state LIKE 'idle in transaction%'`), 0, 'a transaction stayed open');
    return outcome;
  }

  async take(name, db) {
    const { sdk, sql, lends, hides } = this.world;
    if (name.startsWith('overtake')) return this.overtake(name === 'overtakeSlowly');
    // The pool has one connection, which only a callback that has not claimed it can wait for.
    if (name === 'needPool') {
      if (this.form === 'declared' || this.hasUsed) return undefined;
      this.hasNeededPool = true;
      return sql.query('SELECT 1');
    }
    this.hasUsed = this.isLent;
    if (name === 'write' || name === 'nested') {
      if (name === 'write' || hides || this.hasNeededPool) await this.insert(db);
      else await sdk.fencedWrite(db, this.fence, (inner) => this.insert(inner));
      return void this.written++;
    }
    // A transaction that is begun on a pool stays open there, whatever the SDK does.
    if (hides || (lends && !this.isLent)) return undefined;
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
    this.isRacing = !progress.hasWritten;
  }

  insert(db) {
    return db.query('INSERT INTO writes (resource, token) VALUES ($1, 1)', [this.resource]);
  }

  async sessions(condition) {
    const text = `SELECT FROM pg_stat_activity WHERE datname = current_database() AND ${condition}`;
    return (await this.world.observer.query(text)).rowCount;
  }
}
