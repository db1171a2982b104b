// @module-tag postgres
// Runs the examples of the guide with the real libraries, and the packed SDK.
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { SOURCES, WRITES_TABLE_SQL } from '../../e2e/fencing/fence-law.mjs';
import { codeBlocks } from '../../repo/docs/documents.js';
import { readSource } from '../../repo/rules/source-files.js';
import { INSTALL_TIMEOUT_MS, PackageProject } from '../../support/package-project.js';
import { createDatabase, queryOnce } from '../../support/postgres.js';
import { PRISMA_OFFLINE } from './prisma-offline.js';
import { AGES, LIBRARY_VERSIONS, prismaSchema, type Age } from './query-library-versions.js';

const PAGE = 'docs/guide/fencing-libraries.md';
const LIBRARIES = ['pg', 'TypeORM', 'Prisma', 'Drizzle', 'Kysely', 'Knex', 'Sequelize', 'postgres.js'];
const NAMES = ['orders/42', "it's", 'what?', '$1', ':id', `'?$1:id $$ \\? %s "é" 🔒\n; --`, 'LKF01'];
const PRISMA_MODEL = `model orders {
  id Int @id
  state String?
}`;

const [INTRODUCTION = '', ...SECTIONS] = readSource(PAGE).split(/^## /m);
const blockIn = (text: string, language: RegExp): string => codeBlocks({ path: PAGE, text }, language)[0]?.text ?? '';

const projects = new Map<Age, PackageProject>();
beforeAll(async () => {
  for (const age of AGES) {
    const files = {
      'schema.prisma': prismaSchema(age, PRISMA_MODEL),
      'fence-law.mjs': readSource('test/e2e/fencing/fence-law.mjs'),
    };
    const project = await PackageProject.create({ files, dependencies: LIBRARY_VERSIONS[age] });
    projects.set(age, project);
    await project.run('prisma', ['generate', '--no-hints'], PRISMA_OFFLINE);
  }
}, INSTALL_TIMEOUT_MS);
afterAll(() => Promise.all([...projects.values()].map((project) => project[Symbol.asyncDispose]())));

const inEachAge = <Case extends readonly string[]>(cases: readonly Case[]): [Age, ...Case][] =>
  AGES.flatMap((age) => cases.map((each): [Age, ...Case] => [age, ...each]));

async function newDatabase(): Promise<string> {
  const url = await createDatabase();
  await queryOnce(url, blockIn(INTRODUCTION, /^sql$/));
  return url;
}

/** Runs a program, and returns the lines that it prints. */
async function run(age: Age, url: string, program: string): Promise<string[]> {
  const project = projects.get(age);
  if (project === undefined) throw new Error(`the ${age} versions are not installed`);
  await project.write({ 'main.mjs': `${program}\nprocess.stdout.write('', () => process.exit(0));` });
  return (await project.run('node', ['main.mjs'], { DATABASE_URL: url })).stdout.trim().split('\n');
}

/** Code that calls `setState` with each resource, token and state, and prints each outcome. */
const calls = (list: readonly (readonly [string, number, string])[]): string => `
import { isStaleFencingToken as isStale } from '@latchkey/sdk';
for (const [resource, token, state] of ${JSON.stringify(list)})
  console.log(await setState({ resource, token }, state).then(() => 'written', (error) => (isStale(error) ? 'stale' : 'failed')));`;

const stateIn = async (url: string): Promise<unknown> =>
  (await queryOnce(url, 'SELECT state FROM orders'))[0]?.['state'];

it('has an example for each library', () => {
  expect(SECTIONS.map((section) => section.split('\n')[0])).toEqual(LIBRARIES);
});

it.each(AGES)('keeps the example of the %s pg running when Postgres ends its session', async (age) => {
  const pausing = blockIn(SECTIONS[0] ?? '', /^js$/).replace(
    `await client.query('BEGIN');`,
    `const ended = new Promise((resolve) => client.once('end', resolve));
    if (state === 'paused') await client.query('BEGIN; SET idle_in_transaction_session_timeout = 1').then(() => ended);
    $&`,
  );
  const steps = ['paused', 'next'].map((state) => ['a', 1, state] as const);
  expect(await run(age, await newDatabase(), pausing + calls(steps))).toEqual(['failed', 'written']);
});

describe.each(inEachAge(LIBRARIES.map((library) => [library] as const)))(
  'fenceSql through the %s %s',
  (age, library) => {
    const example = blockIn(SECTIONS[LIBRARIES.indexOf(library)] ?? '', /^js$/);

    it('refuses a stale token for any name, and recognises only that error', async () => {
      const url = await newDatabase();
      await queryOnce(url, `ALTER TABLE orders ADD CHECK (state NOT LIKE 'LKF01%')`);
      const steps = NAMES.flatMap(
        (name) =>
          [
            [name, 10, 'first'],
            [name, 10, 'second'],
            [name, 5, 'stale'],
            [name, 11, 'LKF01: token 5 is older than one already seen'],
          ] as const,
      );
      expect(await run(age, url, example + calls(steps))).toEqual(
        NAMES.flatMap(() => ['written', 'written', 'stale', 'failed']),
      );
      expect(await stateIn(url)).toBe('second');
      const rows = await queryOnce(url, 'SELECT * FROM latchkey_fence');
      expect(new Set(rows)).toEqual(new Set(NAMES.map((resource) => ({ resource, token: '10' }))));
    });

    it('commits nothing after a swallowed refusal', async () => {
      const url = await newDatabase();
      // Writes before the check, and ignores the refusal.
      const swallowing = example.replace(
        /^(.*fenceSql\(.*)\n(.*)$/m,
        "$2\ntry { $1 } catch { console.log('swallowed'); }",
      );
      const printed = await run(
        age,
        url,
        swallowing +
          calls([
            ['a', 10, 'first'],
            ['a', 5, 'stale'],
          ]),
      );
      expect(printed.slice(0, 2)).toEqual(['written', 'swallowed']);
      expect(await stateIn(url)).toBe('first');
    });

    it("refuses the guide's caller when it holds the lock with an old token", async () => {
      const url = await newDatabase();
      await queryOnce(url, `INSERT INTO latchkey_fence VALUES ('orders/42', 1000000)`);
      const client = `import { createTestCluster } from '@latchkey/sdk/testing';
const latchkey = await (await createTestCluster()).connect();`;
      expect(await run(age, url, [example, client, blockIn(INTRODUCTION, /^js$/)].join('\n'))).toEqual([
        'a later holder has written',
      ]);
      expect(await stateIn(url)).toBe('new');
    });
  },
);

it.each(
  inEachAge<[string, string]>([
    [
      'Sequelize',
      '(use) => db.transaction((transaction) => use((text, bind) => db.query(text, { bind, transaction })))',
    ],
    ['postgres.js', '(use) => sql.begin((tx) => use((text, values) => tx.unsafe(text, values)))'],
    ['postgres.js', '(use) => sql.begin((tx) => use((text, values) => tx.unsafe(text, values).values()))'],
    ['Prisma', '(use) => prisma.$transaction((tx) => use((text, values = []) => tx.$queryRawUnsafe(text, ...values)))'],
  ]),
)('guardFence refuses a stale token through an adapter for the %s %s (%#)', async (age, library, inTransaction) => {
  const example = blockIn(SECTIONS[LIBRARIES.indexOf(library)] ?? '', /^js$/);
  const program = `${example.slice(0, example.indexOf('const setState'))}
import { guardFence } from '@latchkey/sdk';
process.on('warning', ({ code }) => console.log(code));
const setState = (fence) => (${inTransaction})((query) => guardFence({ query }, fence));`;
  const printed = await run(age, await newDatabase(), program + calls([10, 5, 10].map((token) => ['a', token, ''])));
  expect(printed).toEqual(['written', 'stale', 'written']);
});

describe('a holder that pauses until Postgres ends its session', () => {
  const examples: Record<string, string> = Object.fromEntries(
    LIBRARIES.map((name, index) => [name, blockIn(SECTIONS[index] ?? '', /^js$/)]),
  );
  examples['Drizzle on postgres.js'] =
    examples['Drizzle']?.replace('node-postgres', 'postgres-js').replace(/^pool\.on.*/m, '') ?? '';

  /** The successor's check waits for the timeout. Other requests then make the library open its connections again. */
  const pause = `
import successorPg from 'pg';
let wake;
const woken = new Promise((resolve) => (wake = resolve));
async function pause() {
  const successor = new successorPg.Client(process.env.DATABASE_URL);
  await successor.connect();
  await successor.query('BEGIN; ' + fenceSql({ resource: 'a', token: 2 }) + '; COMMIT');
  await Promise.allSettled(Array.from({ length: 10 }, () => setState({ resource: 'a', token: 2 }, 'successor')));
  await successor.query("UPDATE orders SET state = 'successor'");
}
console.log(await setState({ resource: 'a', token: 1 }, 'stale').then(() => 'written', () => 'failed'));
await woken;`;

  it.each(inEachAge(Object.entries(examples)))(
    'writes nothing through the %s %s, except for postgres.js 3',
    async (age, library, example) => {
      const url = await newDatabase();
      await queryOnce(
        url,
        `ALTER DATABASE ${new URL(url).pathname.slice(1)} SET idle_in_transaction_session_timeout = 1000`,
      );
      const pausing = example.replace(
        /^(.*fenceSql\(.*)\n(.*)$/m,
        `$1\nif (state === 'stale') await pause();\ntry { $2 } finally { if (state === 'stale') wake(); }`,
      );
      expect((await run(age, url, pausing + pause)).at(-1)).toBe('failed');
      // The guide rules that version out for this reason.
      expect(await stateIn(url)).toBe(age === 'older' && library.endsWith('postgres.js') ? 'stale' : 'successor');
    },
  );
});

describe("@Locked in its caller's transaction", () => {
  const setUp = (library: string): string =>
    blockIn(SECTIONS[LIBRARIES.indexOf(library)] ?? '', /^js$/).split(/^(?:const|async function) setState/m)[0] ?? '';
  const MIKRO_ORM = `import { EntitySchema, MikroORM } from '@mikro-orm/postgresql';
const entities = [new EntitySchema({ name: 'orders', properties: { id: { type: 'number', primary: true } } })];
const orm = await MikroORM.init({ clientUrl: process.env.DATABASE_URL, entities });`;
  /** Each calls `use` with its transaction, and with a function that gives the rows of a statement in it. */
  const IN_TRANSACTION: Readonly<Record<string, string>> = {
    pg: `pool.connect().then(async (tx) => {
      await tx.query('BEGIN');
      try {
        await use(tx, async (text) => (await tx.query(text)).rows);
        await tx.query('COMMIT');
      } finally {
        await tx.query('ROLLBACK');
        tx.release();
      }
    })`,
    TypeORM: 'db.transaction((tx) => use(tx, (text) => tx.query(text)))',
    Prisma:
      'prisma.$transaction((tx) => use(tx, (text) => tx.$queryRawUnsafe(text)), { maxWait: 60_000, timeout: 60_000 })',
    Drizzle: 'db.transaction((tx) => use(tx, async (text) => (await tx.execute(sql.raw(text))).rows))',
    Kysely: 'db.transaction().execute((tx) => use(tx, async (text) => (await sql.raw(text).execute(tx)).rows))',
    Knex: 'db.transaction((tx) => use(tx, async (text) => (await tx.raw(text)).rows))',
    Sequelize: 'db.transaction((tx) => use(tx, async (text) => (await db.query(text, { transaction: tx }))[0]))',
    MikroORM: 'orm.em.fork().transactional((tx) => use(tx, (text) => tx.execute(text)))',
  };
  const program = (
    library: string,
    inTransaction: string,
  ): string => `${library === 'MikroORM' ? MIKRO_ORM : setUp(library)}
import 'reflect-metadata';
import { setTimeout as sleep } from 'node:timers/promises';
import { LatchkeyModule, Locked } from '@latchkey/sdk/nest';
import { createTestCluster } from '@latchkey/sdk/testing';
import { NestFactory } from '@nestjs/core';
class Orders { async run(given, work) { return work(); } }
const method = Object.getOwnPropertyDescriptor(Orders.prototype, 'run');
Object.defineProperty(Orders.prototype, 'run', Reflect.decorate([Locked('orders/42')], Orders.prototype, 'run', method));
const imports = [LatchkeyModule.forRoot((await createTestCluster()).connectOptions)];
const app = await NestFactory.createApplicationContext({ module: class App {}, imports, providers: [Orders] }, { logger: false });
const inTransaction = (use) => ${inTransaction};
const append = (argument) => inTransaction(async (tx, query) => {
  await app.get(Orders).run(argument(tx), async () => {
    const [{ state }] = await query('SELECT state FROM orders');
    await query(\`UPDATE orders SET state = '\${state}+' RETURNING id\`);
  });
  await sleep(20);
});`;
  const SIXTEEN_CALLS = `
for (const argument of [() => null, (tx) => [tx]]) await Promise.all(Array.from({ length: 8 }, () => append(argument)));`;

  it.each(inEachAge(Object.entries(IN_TRANSACTION)))(
    'loses no update through the %s %s, in a closure or an argument',
    async (age, library, inTransaction) => {
      const url = await newDatabase();
      await run(age, url, program(library, inTransaction) + SIXTEEN_CALLS);
      expect(await stateIn(url)).toBe(`new${'+'.repeat(16)}`);
    },
  );

  const BEHIND_A_HUNG_HOLDER = `
let holder;
const resume = await new Promise((held) => (holder = app.get(Orders).run(null, () => new Promise(held))));
const callers = Promise.allSettled(Array.from({ length: 16 }, () => append(() => null)));
await sleep(500);
await inTransaction((tx, query) => query('SELECT 1 AS one'));
resume();
await holder;
for (const { reason = 'counted' } of await callers) console.log(String(reason));`;

  it.each(inEachAge(Object.entries(IN_TRANSACTION)))(
    'leaves room in the pool of the %s %s while a holder hangs',
    async (age, library, inTransaction) => {
      const url = await newDatabase();
      const outcomes = await run(age, url, program(library, inTransaction) + BEHIND_A_HUNG_HOLDER);
      const refusals = outcomes.filter((outcome) => outcome !== 'counted');
      expect(refusals).toEqual(refusals.map(() => expect.stringContaining('Take the lock before the transaction')));
      expect(await stateIn(url)).toBe(`new${'+'.repeat(16 - refusals.length)}`);
      expect(refusals.length).toBeLessThan(16);
    },
  );

  it.each(AGES)('rejects while a session of the %s MongoDB driver in an argument is in a transaction', async (age) => {
    // The driver begins a transaction without a server.
    const calling = `import { MongoClient } from 'any-mongodb';
const session = new MongoClient('mongodb://127.0.0.1:1').startSession();
const call = () => app.get(Orders).run({ session }, () => 'returned').catch(String);
console.log(await call());
session.startTransaction();
console.log(await call());`;
    const printed = await run(age, await newDatabase(), `${program('pg', 'null')}\n${calling}`);
    expect(printed).toEqual(['returned', expect.stringContaining('must roll back')]);
  });

  it.each(AGES)('makes a transaction of the %s postgres.js in an argument roll back', async (age) => {
    const url = await newDatabase();
    const setup = program('postgres.js', 'sql.begin((tx) => use(tx, (text) => tx.unsafe(text)))');
    const printed = await run(age, url, `${setup}\nconsole.log(await append((tx) => [tx]).catch(String));`);
    expect([printed.join(), await stateIn(url)]).toEqual([expect.stringContaining('must roll back'), 'new']);
  });
});

it.each<[Age, string]>([
  ['older', 'oldest-pg'],
  ['older', 'pg'],
  ['newest', 'pg'],
])('fencedWrite reports success only for fenced writes, with the %s TypeORM and %s', async (age, driver) => {
  const url = await newDatabase();
  await queryOnce(url, WRITES_TABLE_SQL);
  const program = `import * as sdk from '@latchkey/sdk';
import pg from '${driver}';
import { DataSource } from 'typeorm';
import { checkLaw, SOURCES } from './fence-law.mjs';
for (const source of SOURCES) {
  const { resolved, stale } = await checkLaw({ sdk, pg, DataSource, url: process.env.DATABASE_URL, source, seed: 1, numRuns: 40 });
  if (resolved > 0 && stale > 0) console.log(source);
}`;
  expect(await run(age, url, program)).toEqual(SOURCES);
});
