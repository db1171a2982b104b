// @module-tag bash
// @module-tag posix
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { expect, it, onTestFinished } from 'vitest';
import { readSource } from '../../repo/rules/source-files.js';
import { freePorts } from '../../support/launcher/free-ports.js';
import { packedTarballs, ROOT } from '../../support/package-install.js';
import { INSTALL_TIMEOUT_MS, PackageProject } from '../../support/package-project.js';
import { scratchDirectory } from '../../support/scratch.js';

const USE = `
  for (const path of ['latchkey/replica', '@latchkey/sdk/testing']) await import(path);
  for (const name of ['@latchkey/sdk', 'latchkey/sdk']) {
    const client = await (await import(name)).connect({ endpoints: [process.argv[2]] });
    await client.lock('renamed').run(({ fencingToken }) => console.log(name, fencingToken));
    await client.close();
  }`;

/** Serves what `npm publish` has sent. Returns its host and port. */
async function startRegistry(): Promise<string> {
  const published = new Map<string, string>();
  const server = createServer((request, response) => {
    const [name = '', file] = decodeURIComponent(request.url ?? '').split('/-/');
    const document = published.get(name);
    if (request.method === 'PUT')
      void text(request)
        .then((body) => published.set(name, body))
        .then(() => response.end('{}'));
    else if (document === undefined) response.writeHead(404).end('{}');
    else if (file === undefined) response.end(document);
    else response.end(JSON.parse(document)['_attachments'][file].data, 'base64');
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

it('grants a lock from packages that were published under other names', { timeout: INSTALL_TIMEOUT_MS }, async () => {
  const [tarballs, host] = [await packedTarballs(), await startRegistry()];
  await using project = new PackageProject(scratchDirectory());
  const npmrc = `@example:registry=http://${host}/\n//${host}/:_authToken=test\naudit=false\n`;
  await project.write({ 'package.json': '{}', '.npmrc': npmrc, 'use.mjs': USE });
  const filesOf = async (path: string): Promise<string[]> =>
    (await project.run('tar', ['-tzf', path])).stdout.split('\n').toSorted();
  const renamed = { '@example/locks': tarballs.latchkey, '@example/client': tarballs['@latchkey/sdk'] };
  for (const [name, tarball] of Object.entries(renamed)) {
    await project.run(join(ROOT, '.ci/rename-package'), [tarball, name, 'https://example.com/locks', 'out/new.tgz']);
    expect(await filesOf('out/new.tgz')).toEqual(await filesOf(tarball));
    await project.run('npm', ['publish', './out/new.tgz', '--access', 'public', `--registry=http://${host}/`]);
  }

  const [, documented = ''] = /^npm (install .*@npm:.*)/m.exec(readSource('docs/internals/releasing.md')) ?? [];
  const install = documented.replace('$NPM_PACKAGE', '@example/locks').replace('$NPM_SDK_PACKAGE', '@example/client');
  await project.run('npm', install.split(' '));

  const [port] = await freePorts(2);
  const flags = ['--nodes=1', '--storage=embedded', `--client-port=${port}`, `--peer-port=${port + 1}`];
  await project.start('node_modules/.bin/latchkey', ['up', ...flags]).printed(/Ctrl-C/);
  const { stdout } = await project.run('node', ['use.mjs', `http://127.0.0.1:${port}`]);
  expect(stdout).toMatch(/^@latchkey\/sdk \d+\nlatchkey\/sdk \d+\n$/);
});
