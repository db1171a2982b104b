import { expect, onTestFinished } from 'vitest';
import type { PageRun } from './page-run.js';
import { testPages } from './pages.js';

testPages('recipes', {
  'docs/recipes/tenant-workers.md': refusesAFrozenImporter,
  'docs/recipes/shared-rate-limit.md': keepsTheLimitInADeploy,
});

async function outputOf(run: PageRun, script: string): Promise<string> {
  const terminal = run.shell(script);
  expect(await terminal.exitCode, terminal.output()).toBe(0);
  return terminal.output().trim();
}

/** Freezes the page's remaining importer, lets a new one take over, and wakes the old one. */
async function refusesAFrozenImporter(run: PageRun): Promise<void> {
  const query = (sql: string): Promise<string> => outputOf(run, `psql "$DATABASE_URL" -Atc '${sql}'`);
  const [{ pid, lease }] = JSON.parse(await outputOf(run, 'latchkey instances importer --json')).instances;
  // Read first, because a newcomer may get the tenant that has failed even before the freeze.
  const fence = await query('SELECT max(token) FROM latchkey_fence');
  const successor = run.shell('exec node importer.mjs');
  await outputOf(run, `until latchkey partitions | grep -E 'tenants +2 '; do sleep 0.2; done`);

  process.kill(pid, 'SIGSTOP');
  try {
    await outputOf(run, `latchkey lease revoke ${lease}`);
    await expect.poll(() => query(`SELECT min(token) > ${fence} FROM latchkey_fence`)).toBe('t');
  } finally {
    process.kill(pid, 'SIGCONT');
  }
  await run.terminal('b').signal('SIGINT');
  await successor.signal('SIGINT');

  const isExact = 'count(*) = count(DISTINCT number) AND count(*) = max(number)';
  expect(await query(`SELECT ${isExact} FROM payments GROUP BY tenant`)).toBe('t\nt\nt');
}

/** Sends more than the limit to both ports while a new replica takes half of the slices, and then all of them. */
async function keepsTheLimitInADeploy(run: PageRun): Promise<void> {
  const perSecond = 2;
  const port = Number(await outputOf(run, 'echo $PORT'));
  await outputOf(run, `latchkey config set rates/carrier/perMinute ${perSecond * 60} --wait`);
  const send = (to: number, path: string): Promise<string> =>
    fetch(`http://127.0.0.1:${to}${path}`).then(
      (response) => response.text(),
      () => 'no replica',
    );
  const replies: Promise<string>[] = [];
  const startMs = performance.now();
  const load = setInterval(() => replies.push(send(port, '/'), send(port + 1, '/')), 50);
  onTestFinished(() => clearInterval(load));

  run.shell('exec node quotes.mjs');
  await expect.poll(() => send(port, '/share')).toBe('60 per minute\n');
  await run.terminal('b').signal('SIGINT');
  await expect.poll(() => send(port, '/share')).toBe('120 per minute\n');
  // The buckets start empty, and a quick deploy ends before either has gained a token.
  await expect.poll(() => Promise.all(replies)).toContain('called the carrier\n');
  clearInterval(load);

  const texts = await Promise.all(replies);
  const calls = texts.filter((text) => text === 'called the carrier\n').length;
  // The old replica had saved at most one second's worth.
  expect(calls).toBeLessThanOrEqual(perSecond * ((performance.now() - startMs) / 1_000 + 1));
  expect(texts).toContain('refused\n');
}
