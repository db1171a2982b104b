// @module-tag posix
// Sends SIGTERM to each service of the manual, beside a second replica.
import { setTimeout as sleep } from 'node:timers/promises';
import { beforeAll, describe, expect, it } from 'vitest';
import { buildSdkPackage } from '../../../support/package-install.js';
import { EXPECTED } from '../outages/expected.js';
import { NEEDED, outputOf, Replicas, withStep, type Replica } from './replicas.js';
import { findServices, SERVICES, WITHOUT_STEP } from './services.js';

/** The time that a successor gets to begin too early. */
const WINDOW_MS = 1_000;

beforeAll(buildSdkPackage, 300_000);

async function stop(replica: Replica): Promise<void> {
  await replica.signal('SIGTERM');
  // Nest ends by raising the signal again.
  expect([0, 143], replica.output()).toContain(await replica.exitCode);
  expect(replica.output()).not.toMatch(/Warning|WARN|ERROR|Unhandled|ClientClosed|Traceback/);
}

async function stopDuringStep(replica: Replica, finish: () => void): Promise<void> {
  await Promise.all([stop(replica), sleep(WINDOW_MS).then(finish)]);
}

/** One more is the test's own. */
const connected = ({ admin }: Replicas, count: number) =>
  expect.poll(async () => (await admin.instances()).length).toBeGreaterThan(count);

describe('a deploy', { tags: NEEDED }, () => {
  it.each(Object.entries(SERVICES))('of %s overlaps and loses no step', async (name, service) => {
    const replicas = await Replicas.of(name, withStep(service), service.setup);
    const start = (replicaName: string) => replicas.startWorking(replicaName, service.trigger);
    const finish = replicas.hold('old');
    const old = await start('old');
    await replicas.begins('old', old);
    const next = await start('new');
    await connected(replicas, 2);
    await stopDuringStep(old, finish);
    await replicas.begins('new', next);
    await Promise.all([outputOf(old.caller), outputOf(next.caller)]);
    await stop(next);
    replicas.expectExactCounts();
  });

  it("of the README's program, with partitions added, keeps exact counts through three replicas", async () => {
    const feeds = `await latchkey.partitions('feeds', { names: ['acme', 'globex'] }).join(async ({ name, signal }) => {
      while (!signal.aborted) await step(name);
    });`;
    const replicas = await Replicas.of('README.md service', (source) =>
      source
        .replace(/sleep\(5_000.*\)/, 'step()')
        .replace('doWork()', "step('schedule')")
        .replace('sleep(3_000', 'sleep(0')
        .replace('await latchkey.election', `${feeds}\n$&`),
    );
    const names = ['a', 'b', 'c'];
    const running = await Promise.all(names.map((name) => replicas.start(name)));
    await expect.poll(() => replicas.read('count-acme')).not.toBe('');
    for (const name of names) {
      const [finish, next] = [replicas.hold(name), await replicas.start(`new-${name}`)];
      await replicas.begins(`new-${name}`, next);
      await stopDuringStep(running.shift() ?? expect.fail(), finish);
      running.push(next);
    }
    for (const work of ['acme', 'globex', 'schedule'])
      await expect.poll(() => replicas.read('steps')).toContain(`${work} new-`);
    await Promise.all(running.map(stop));
    replicas.expectExactCounts();
    expect(replicas.read('count-work')).toBe('6');
  });

  it('with close() in place of shutdown() overlaps and loses no step', async () => {
    const edit = withStep({ before: 'await sleep(100)' });
    const replicas = await Replicas.of('docs/guide/elections.md a', (text) => edit(text).replace('shutdown', 'close'));
    const finish = replicas.hold('old');
    const old = await replicas.start('old');
    await replicas.begins('old', old);
    const next = await replicas.start('new');
    await stopDuringStep(old, finish);
    await replicas.begins('new', next);
    await next.signal('SIGTERM');
    replicas.expectExactCounts();
  });

  it('of examples/python overlaps and loses no step', async () => {
    const step = `__import__("subprocess").run(["node", "-e", "step()"], start_new_session=True); print("stepped")`;
    const replicas = await Replicas.of('examples/python', (source) => source.replace('lock.lost.wait(1)', step));
    const finish = replicas.hold('old');
    const old = await replicas.start('old');
    await replicas.begins('old', old);
    const next = await replicas.start('new');
    await expect.poll(async () => (await replicas.admin.lock('nightly-report').inspect()).queue).toHaveLength(1);
    await stopDuringStep(old, finish);
    expect(old.output()).toMatch(/^step 1 .*\nstepped\n$/);
    await outputOf(next);
    replicas.expectExactCounts();
  });

  const others = findServices().flatMap(({ name }) => (WITHOUT_STEP.test(name) ? name : []));
  it.each(others)('of %s ends the old replica, and the new one goes on', async (name) => {
    const replicas = await Replicas.of(name);
    const { admin } = replicas;
    const works = async ({ output, shell }: Replica): Promise<void> => {
      const run = async (script: string): Promise<string> => outputOf(shell(`${script} || true`));
      await (EXPECTED[name] ?? expect.fail()).works({ admin, since: 0, output, shell: run });
    };
    const isSilent = /worker$|cli$|shared-rate/.test(name);
    const ready = (replica: Replica, count: number) =>
      isSilent ? connected(replicas, count) : expect.poll(replica.output).not.toBe('');
    const old = await replicas.start('old');
    await ready(old, 1);
    await works(old);
    const next = await replicas.start('new');
    await ready(next, 2);
    await stop(old);
    await works(next);
    await stop(next);
    expect(await admin.instances()).toHaveLength(1);
  });
});
