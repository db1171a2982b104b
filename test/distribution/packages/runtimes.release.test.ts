// The packed SDK on other runtimes than Node.
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { connect } from '@latchkey/sdk';
import { INSTALL_TIMEOUT_MS, PackageProject } from '../../support/package-project.js';
import { ServerCluster } from '../../support/server-cluster.js';

const MAIN = `
  async function main() {
    const latchkey = await connect({ endpoints: [process.env.ENDPOINT] });
    const live = await latchkey.config(process.env.NAME).live('');
    const changed = new Promise((resolve) => live.on('change', resolve));
    await latchkey.lock(process.env.NAME).run(async ({ fencingToken, lock }) => {
      console.log(String(fencingToken));
      await changed;
      lock.assertHeld();
    });
    await latchkey.close();
  }
  main();`;
const FILES = {
  'main.mjs': `import { connect } from '@latchkey/sdk';${MAIN}`,
  'main.cjs': `const { connect } = require('@latchkey/sdk');${MAIN}`,
};
const LONG_HOLD = `
  import { connect } from '@latchkey/sdk';
  const latchkey = await connect({ endpoints: [process.env.ENDPOINT] });
  await latchkey.lock(crypto.randomUUID()).acquire();
  await new Promise((resolve) => setTimeout(resolve, 3000));
  console.log((await latchkey.status()).heartbeat);
  await latchkey.close();`;
const RUNTIMES = {
  bun: ['--no-install'],
  deno: ['run', '--allow-net', '--allow-read', '--allow-env', '--allow-sys'],
};
const OFFLINE = { DENO_NO_UPDATE_CHECK: '1', DO_NOT_TRACK: '1' };

let project: PackageProject;
let cluster: ServerCluster;
beforeAll(async () => {
  project = await PackageProject.create({ files: { ...FILES, 'long-hold.mjs': LONG_HOLD }, dependencies: {} });
  cluster = await ServerCluster.start({ size: 1, storage: 'memory' });
}, INSTALL_TIMEOUT_MS);
afterAll(async () => {
  await project?.[Symbol.asyncDispose]();
  await cluster?.[Symbol.asyncDispose]();
});

describe.each(Object.entries(RUNTIMES))('%s', (runtime, flags) => {
  it.for(Object.keys(FILES))('holds a lock, follows a setting and exits (%s)', { tags: [runtime] }, async (file) => {
    const name = `${runtime}-${file}`;
    await using rival = await connect({ endpoints: cluster.endpoints });
    const program = project.start(runtime, [...flags, file], { ...OFFLINE, ENDPOINT: cluster.url('n1'), NAME: name });
    const fencingToken = Number(await program.nextLine());
    expect(await rival.lock(name).inspect()).toMatchObject({ holders: [{ fencingToken }] });
    await rival.config(name).set('isDone', true);
    expect(await program.ended).toMatchObject({ code: 0, stderr: '' });
    expect(await rival.lock(name).history()).toMatchObject([{ fencingToken, endReason: 'released' }]);
  });

  it('exits cleanly after its heartbeat thread has connected', { tags: [runtime] }, async () => {
    const start = () =>
      project.start(runtime, [...flags, 'long-hold.mjs'], { ...OFFLINE, ENDPOINT: cluster.url('n1') });
    // The end of the thread races with that of the process.
    for (const end of await Promise.all([start().ended, start().ended, start().ended]))
      expect(end).toMatchObject({ code: 0, stdout: 'worker\n', stderr: '' });
  });
});
