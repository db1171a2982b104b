// @module-tag postgres
// @module-tag haproxy
// @module-tag chromium
import { expect, it, onTestFinished } from 'vitest';
import { connect } from '../../../apps/sdk/src/index.js';
import { codeBlocks } from '../../repo/docs/documents.js';
import { readSource } from '../../repo/rules/source-files.js';
import { TestAuthority } from '../../support/certificates.js';
import { run, start } from '../../support/cli.js';
import { launchChromium } from '../../support/launch-chromium.js';
import { freePorts } from '../../support/launcher/free-ports.js';
import { Program, type Variables } from '../../support/launcher/program.js';
import { createManagedDatabase } from '../../support/managed-postgres.js';

const GUIDE = 'docs/operate/one-postgres.md';

async function startProcess(port: number, variables: Variables): Promise<Program> {
  const node = start(['node'], { ...variables, LATCHKEY_STANDBY: 'true', LATCHKEY_CLIENT_PORT: `${port}` });
  await expect.poll(async () => (await fetch(`http://127.0.0.1:${port}/readyz`)).status).toBe(200);
  return node;
}

/** The guide's HAProxy, in front of the two ports that follow its own. */
async function startProxy(port: number): Promise<TestAuthority> {
  const authority = await TestAuthority.create();
  const { cert, key } = await authority.node();
  const [block] = codeBlocks({ path: GUIDE, text: readSource(GUIDE) }, /^haproxy$/);
  const config = `${block?.text}\n`
    .replace(/bind \S+ ssl crt \S+/, `bind 127.0.0.1:${port} ssl crt ${authority.write(`${cert}\n${key}`)}`)
    .replace(/(?<=server a )\S+/, `127.0.0.1:${port + 1}`)
    .replace(/(?<=server b )\S+/, `127.0.0.1:${port + 2}`);
  expect(new Set(config.match(/\S+(?=:\d)/g))).toEqual(new Set(['127.0.0.1']));
  const proxy = new Program('haproxy', ['-db', '-f', authority.write(config)]);
  onTestFinished(() => proxy.stop().then(() => authority.remove()));
  return authority;
}

it('serves the SDK, the CLI and the dashboard behind a proxy that ends TLS, through a takeover', async () => {
  const [port] = await freePorts(3);
  const secrets = JSON.parse((await run(['init', '--env', '--json'])).stdout);
  const token: string = secrets.LATCHKEY_BOOTSTRAP_TOKEN;
  const variables = { ...secrets, LATCHKEY_DATABASE_URL: (await createManagedDatabase()).url };
  const active = await startProcess(port + 1, variables);
  await startProcess(port + 2, variables);
  const { ca, caFile } = await startProxy(port);
  const url = `https://127.0.0.1:${port}`;

  await using client = await connect({ endpoints: [url], token, tls: { ca } });
  const lock = await client.lock('held').acquire();
  await client.config('shop').set('password', 'hidden', { secret: true });

  const anonymous = { LATCHKEY_ENDPOINTS: url, LATCHKEY_CA: caFile };
  const cli = (line: string) => run(line.split(' '), { ...anonymous, LATCHKEY_TOKEN: token });
  for (const line of ['status', 'doctor', 'kv put a b']) {
    const { code, stdout, stderr } = await cli(line);
    expect(code, stdout + stderr).toBe(0);
  }
  expect(await run(['locks'], anonymous)).toMatchObject({ code: 8 });

  // Under a name that the processes do not know. Chromium lacks the test's CA.
  await using browser = await launchChromium();
  const page = await browser.newPage({ ignoreHTTPSErrors: true });
  await page.goto(`https://locks.test:${port}/ui#/locks?name=held`);
  await page.getByLabel('Token').fill(token);
  await page.keyboard.press('Enter');
  await page.getByText('Signed in as').waitFor();

  await active.stop('SIGKILL');
  expect((await client.lock('held').inspect()).holders[0]?.fencingToken).toBe(lock.fencingToken);
  lock.assertHeld();
  expect((await cli('config get shop/password --reveal')).stdout).toContain('hidden');

  const force = { name: 'Force release', exact: true };
  await page.getByRole('button', force).click();
  await page.getByRole('dialog', { name: 'Force release of held?' }).getByRole('button', force).click();
  await expect.poll(() => lock.signal.aborted).toBe(true);
});
