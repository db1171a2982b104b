// @module-tag postgres
import { readFile } from 'node:fs/promises';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { connect, type Latchkey } from '@latchkey/sdk';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { freePorts } from '../../support/launcher/free-ports.js';
import { checkoutVersions, ROOT } from '../../support/package-install.js';
import { INSTALL_TIMEOUT_MS, PackageProject } from '../../support/package-project.js';
import { createDatabase, queryOnce } from '../../support/postgres.js';
import { ServerCluster } from '../../support/server-cluster.js';
import { APPLICATION } from './neighbours-application.js';

/** Nest 11 is the newest that @openfeature/nestjs-sdk accepts. */
const DEPENDENCIES = {
  ...checkoutVersions('@openfeature/flagd-core', '@openfeature/server-sdk', '@types/node', 'pg'),
  ...checkoutVersions('reflect-metadata', 'rxjs', 'typescript'),
  '@apollo/server': '5.5.4',
  '@as-integrations/express5': '1.1.2',
  '@nestjs-cls/transactional': '3.3.0',
  '@nestjs-cls/transactional-adapter-typeorm': '1.4.1',
  '@nestjs/apollo': '13.4.5',
  '@nestjs/common': '11.2.14',
  '@nestjs/core': '11.2.14',
  '@nestjs/graphql': '13.4.5',
  '@nestjs/microservices': '11.2.12',
  '@nestjs/platform-express': '11.2.14',
  '@nestjs/terminus': '11.0.0',
  '@nestjs/typeorm': '11.0.3',
  '@openfeature/nestjs-sdk': '0.2.5',
  '@swc/core': '1.16.32',
  esbuild: '0.28.2',
  graphql: '16.15.0',
  'nestjs-cls': '6.3.1',
  typeorm: '0.3.31',
  'typeorm-transactional': '0.5.0',
};

/** With the options of `nest build --builder swc`. */
const SWC = `
const { mkdirSync, readdirSync, writeFileSync } = require('node:fs');
const transform = { legacyDecorator: true, decoratorMetadata: true, useDefineForClassFields: false };
const jsc = { target: 'es2021', parser: { syntax: 'typescript', decorators: true }, transform, keepClassNames: true };
mkdirSync('swc');
for (const file of readdirSync('src')) {
  const { code } = require('@swc/core').transformFileSync('src/' + file, { jsc, module: { type: 'commonjs' } });
  writeFileSync('swc/' + file.replace(/ts$/, 'js'), code);
}`;

const BUILDS = {
  tsc: ['tsc', '--outDir', 'tsc'],
  swc: ['node', '-e', SWC],
  esbuild: ['esbuild', 'src/main.ts', '--bundle', '--platform=node', '--packages=external', '--outdir=esbuild'],
} as const;
const INCREMENTS = 40;
const flag = (defaultVariant: string) => ({ state: 'ENABLED', variants: { on: true, off: false }, defaultVariant });

let project: PackageProject;
let cluster: ServerCluster;
let admin: Latchkey;
let databaseUrl: string;

beforeAll(async () => {
  const guide = await readFile(join(ROOT, 'docs/guide/configuration/feature-flags.md'), 'utf8');
  const files = {
    ...APPLICATION,
    'src/flags.module.ts': /## In Nest.*?```ts tested=\S+\n(.*?)```/s.exec(guide)?.[1] ?? '',
    'tsconfig.json': await readFile(join(ROOT, 'examples/nest-orders/tsconfig.json'), 'utf8'),
  };
  project = await PackageProject.create({ files, dependencies: DEPENDENCIES });
  cluster = await ServerCluster.start({ size: 1, storage: 'memory' });
  admin = await connect({ endpoints: cluster.endpoints });
  await admin.lock('orders/held').acquire();
  databaseUrl = await createDatabase();
  await queryOnce(databaseUrl, 'CREATE TABLE counter AS SELECT 0 AS total');
}, INSTALL_TIMEOUT_MS);

afterAll(async () => {
  await project?.[Symbol.asyncDispose]();
  await admin?.close();
  await cluster?.[Symbol.asyncDispose]();
});

describe.each(Object.entries(BUILDS))('an application with its neighbours, built by %s', (build, [tool, ...args]) => {
  async function launch(mode: string) {
    const [httpPort, tcpPort] = await freePorts(2);
    const env = {
      ENDPOINT: cluster.endpoints.join(),
      DATABASE_URL: databaseUrl,
      HTTP_PORT: `${httpPort}`,
      TCP_PORT: `${tcpPort}`,
    };
    const program = project.start('node', [`${build}/main.js`, mode], env);
    await program.printed(/^started$/m);
    const call = async (path: string, body?: object) => {
      const headers = { 'content-type': 'application/json', connection: 'close' };
      const init = body === undefined ? { headers } : { headers, method: 'POST', body: JSON.stringify(body) };
      const response = await fetch(`http://127.0.0.1:${httpPort}/${path}`, init);
      return `${response.status} ${await response.text()}`.trim();
    };
    /** Runs a script on the same module, which sends this replica a message. */
    const script = async (order: string) =>
      (await project.run('node', [`${build}/main.js`, 'script', order], env)).stdout;
    return { program, call, script };
  }

  let replicas: Awaited<ReturnType<typeof launch>>[];
  beforeAll(async () => {
    await project.run(tool, args);
    await Promise.all([admin.config('flags').set('beta', flag('off')), admin.config('shop').set('fault', 'none')]);
    await queryOnce(databaseUrl, 'UPDATE counter SET total = 0');
    replicas = await Promise.all([launch('hybrid'), launch('hybrid')]);
    return () => Promise.all(replicas.map(({ program }) => program.stop()));
  }, INSTALL_TIMEOUT_MS);
  const call = (path: string, body?: object) => replicas[0]?.call(path, body);

  it('holds a lock until the commit, whoever begins the transaction', async () => {
    const methods = ['increment', 'reversed', 'callInTransaction', 'callInClsTransaction'];
    await Promise.all(
      Array.from({ length: INCREMENTS }, async (_, index) =>
        replicas[index % 2]?.call(`call/${methods[(index >> 1) % methods.length]}`),
      ),
    );
    expect(await queryOnce(databaseUrl, 'SELECT total FROM counter')).toEqual([{ total: INCREMENTS }]);
  });

  it('locks the order and not the user, and tells no caller who holds it', async () => {
    expect(await call('charge/7')).toBe('200 orders/7');
    const responses = [
      await call('charge/held'),
      await call('graphql', { query: '{ charge(order: "held") }' }),
      /reply: .*/.exec((await replicas[0]?.script('held')) ?? '')?.[0],
    ];
    const { holders } = await admin.lock('orders/held').inspect();
    for (const response of responses) {
      expect(response).toMatch(/is held by another caller.*LOCK_HELD|LOCK_HELD.*is held by another caller/);
      expect(response).not.toMatch(new RegExp(`${holders[0]?.lease}|\\b(${hostname()}|pid)\\b`));
    }
  });

  it('promotes a setting only if Observables and Terminus agree', async () => {
    const outcome = async (value: string) => {
      const rollout = await admin.config('shop').rollout([{ key: 'fault', value }], { stages: [1], bakeMs: 0 });
      return rollout.done().then(({ phase }) => phase, String);
    };
    expect(await outcome('apply')).toContain('apply failed: no room');
    expect(await outcome('indicator')).toContain('health returned false');
    expect(await outcome('check')).toContain('health failed: Service Unavailable');
    expect(await outcome('harmless')).toBe('promoted');
  });

  it("follows a flag with the guide's module for @openfeature/nestjs-sdk", async () => {
    expect([await call('flag'), await call('beta')]).toEqual(['200 false', expect.stringMatching(/^404/)]);
    await admin.config('flags').set('beta', flag('on'));
    await expect.poll(async () => [await call('flag'), await call('beta')]).toEqual(['200 true', '200 beta']);
  });

  it('runs each job once as a microservice that calls init and listen, and none as a script', async () => {
    await Promise.all(replicas.map(({ program }) => program.stop()));
    const { program, script } = await launch('microservice');
    await program.printed(/job: tick.*job: tick/s);
    const output = await script('8');
    await program.stop();
    expect(output.match(/^(job|reply): \S+/gm)).toEqual(['job: apply', 'reply: "orders/8"']);
    const jobs = program.stdout.match(/^job: .*/gm);
    expect(jobs).toEqual([...new Set(jobs)]);
    expect(jobs).toContain('job: leader');
    expect([await admin.election('relay').leader(), await admin.instances()]).toMatchObject([
      null,
      [{ pid: process.pid }],
    ]);
  });
});
