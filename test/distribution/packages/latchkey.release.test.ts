// @module-tag posix
import { readFileSync } from 'node:fs';
import { isBuiltin } from 'node:module';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { packedTarballs } from '../../support/package-install.js';
import { INSTALL_TIMEOUT_MS, PackageProject } from '../../support/package-project.js';
import { createDatabase } from '../../support/postgres.js';
import { emptyProject, expectWorking, INSTALL, installedFiles, up, type Cluster } from './installed-latchkey.js';

describe('latchkey installed from its tarball, alone and without install scripts', () => {
  let project: PackageProject;
  let cluster: Cluster;

  beforeAll(async () => {
    project = await emptyProject();
    await project.run('npm', [...INSTALL, '--ignore-scripts', '--engine-strict', (await packedTarballs()).latchkey]);
    cluster = await up(project, ['--storage', 'embedded']);
  }, INSTALL_TIMEOUT_MS);

  afterAll(() => project?.[Symbol.asyncDispose]());

  it('holds built output and the manual only', () => {
    const files = installedFiles(project);
    expect(files.filter((file) => !/^(dist|docs)\//.test(file))).toEqual([
      'CHANGELOG.md',
      'LICENSE',
      'README.md',
      'apps/cli/bin/latchkey.mjs',
      'apps/sdk/README.md',
      'deploy/monitoring/alerts.yml',
      'deploy/monitoring/grafana-dashboard.json',
      'package.json',
    ]);
    expect(files).toEqual(expect.arrayContaining(['docs/README.md', 'docs/reference/sdk/client.md']));
    expect(files.filter((file) => /(?<!\.d)\.ts$|\.test\.|test-support/.test(file))).toEqual([]);
  });

  it('either installs a library or bundles and lists it', () => {
    const files = installedFiles(project);
    const read = (file: string): string => readFileSync(join(project.path, 'node_modules/latchkey', file), 'utf8');
    const { dependencies, optionalDependencies, peerDependencies } = JSON.parse(read('package.json'));
    const installed = Object.keys({ ...dependencies, ...optionalDependencies });
    const code = files.filter((file) => /^dist.*\.m?js$/.test(file) && !/\/(swagger-)?ui\//.test(file)).map(read);
    const imported = new Set(code.join('\n').match(/(?<=^import (.* from )?")(?!node:)(@[\w-]+\/)?\w[\w.-]*/gm));
    const provided = new Set([...installed, ...Object.keys(peerDependencies)]);
    expect(imported).toContain('lmdb');
    expect([...imported].filter((name) => !isBuiltin(name) && !provided.has(name))).toEqual([]);

    const { bomFormat, components } = JSON.parse(read('dist/sbom.cdx.json'));
    const listed = components.map(({ name, version }: Record<string, string>) => `${name} ${version}`);
    const notices = files.filter((file) => file.endsWith('THIRD-PARTY-LICENSES.txt')).map(read);
    expect(bomFormat).toBe('CycloneDX');
    expect(new Set(listed)).toEqual(new Set(notices.join('\n').match(/(?<=^=== )\S+ \S+(?= \()/gm)));
    const names = components.map(({ name }: Record<string, string>) => name);
    expect(names).toEqual(
      expect.arrayContaining(['socket.io-client', 'yaml', 'commander', 're2js', 'react', 'croner']),
    );
    expect(installed.filter((name) => names.includes(name))).toEqual([]);
  });

  it('locks, watches a setting, and reports one version', () => expectWorking(project, cluster));

  it('issues certificates', async () => {
    expect((await project.run('latchkey', ['init', '--hosts', 'localhost'])).stdout).toContain('node-n1.crt');
  });

  it.each(['openapi.json', 'swagger-ui-bundle.js', 'swagger-ui.css'])('serves /docs/%s', async (file) => {
    const response = await fetch(`${cluster.LATCHKEY_ENDPOINTS.split(',')[0]}/docs/${file}`);
    expect(response.status).toBe(200);
    expect((await response.text()).length).toBeGreaterThan(1_000);
  });

  it('serves the dashboard', async () => {
    const page = await fetch(`${cluster.LATCHKEY_ENDPOINTS.split(',')[0]}/ui`);
    const [script = 'absent'] = /[\w-]+\.js/.exec(await page.text()) ?? [];
    expect(await (await fetch(new URL(script, page.url))).text()).toContain('Force release');
  });

  it('runs a node on Postgres', { tags: ['postgres'] }, async () => {
    const onPostgres = await up(project, ['--storage', 'postgres', '--data-dir', 'postgres'], 1);
    await project.run('latchkey', ['kv', 'put', 'key', 'stored'], onPostgres);
    expect((await project.run('latchkey', ['kv', 'get', 'key'], onPostgres)).stdout).toContain('stored');
  });

  it('runs a node from variables alone', { tags: ['postgres'] }, async () => {
    const variables = {
      LATCHKEY_DATABASE_URL: await createDatabase(),
      LATCHKEY_STANDBY: 'true',
      LATCHKEY_CLIENT_PORT: '0',
    };
    const node = project.start('latchkey', ['node'], variables);
    const [, url = ''] = await node.printed(/"url":"([^"]+)"/);
    await project.run('latchkey', ['lock', 'job', '--', 'true'], { LATCHKEY_ENDPOINTS: url });
    expect(await node.stop()).toBe(0);
  });

  it(
    'serves a CommonJS Nest application that takes a lock and follows a setting',
    { timeout: INSTALL_TIMEOUT_MS },
    async () => {
      await using nest = await PackageProject.create({ copy: 'examples/commonjs-nest' });
      await nest.run('tsc');
      expect(readFileSync(join(nest.path, 'dist/app.module.js'), 'utf8')).toContain('require("@latchkey/sdk")');
      const [, url] = await nest
        .start('node', ['dist/main.js'], { ...cluster, PORT: '0' })
        .printed(/listening on (\S+)/);
      const charge = async (): Promise<unknown> => (await fetch(`${url}/orders/42/charge`, { method: 'POST' })).json();

      const holder = project.start(
        'latchkey',
        ['lock', 'orders/42', '--', 'sh', '-c', 'echo token $LATCHKEY_FENCING_TOKEN; cat'],
        cluster,
      );
      const [, token] = await holder.printed(/token (\d+)/);
      expect(await charge()).toMatchObject({ statusCode: 409 });
      await holder.stop();
      expect(await charge()).toEqual({
        limit: 0,
        fencingToken: expect.toSatisfy((next: number) => next > Number(token)),
      });

      await project.run('latchkey', ['config', 'set', 'payments/limits/max', '250'], cluster);
      await expect.poll(charge).toMatchObject({ limit: 250 });
    },
  );
});

describe('the SDK as latchkey/sdk', { timeout: INSTALL_TIMEOUT_MS }, () => {
  it.each([
    ['commonjs', 'node10'],
    ['nodenext', 'nodenext'],
  ])('has types and runs with module %s', async (module, moduleResolution) => {
    const compilerOptions = { module, moduleResolution, strict: true, skipLibCheck: true, ignoreDeprecations: '6.0' };
    const main = `
      import { connect } from 'latchkey/sdk';
      import { LatchkeyModule } from 'latchkey/sdk/nest';
      // @ts-expect-error a number is no list of endpoints, unless the types have decayed to any
      const wrong: Parameters<typeof connect>[0] = { endpoints: 1 };
      console.log(typeof connect, typeof LatchkeyModule.forRoot);`;
    const files = { 'tsconfig.json': JSON.stringify({ compilerOptions }), 'main.ts': main };
    await using project = await PackageProject.create({ files });
    await project.run('tsc');
    expect((await project.run('node', ['main.js'])).stdout).toBe('function function\n');
  });
});
