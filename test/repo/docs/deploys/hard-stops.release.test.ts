// @module-tag posix
// A service of the manual finishes the work that it has accepted, and one failed or refused call does not end it.
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { Agent, request as httpRequest } from 'node:http';
import { connect } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { SHUTDOWN_WAIT_MS } from '../../../../apps/sdk/src/locks/lock-waits.js';
import { buildSdkPackage } from '../../../support/package-install.js';
import { NEEDED, outputOf, Replicas, withStep, type Replica } from './replicas.js';
import { FURTHER_STEPS, LOCKS, REQUESTS, SERVICES, WITHOUT_OWN_WORK } from './services.js';

beforeAll(buildSdkPackage, 300_000);

async function exitsAtSignal(replicas: Replicas, replica: Replica): Promise<void> {
  await replica.signal('SIGTERM');
  expect(replicas.read('crashes'), replica.output()).toBe('');
  // Nest ends by raising the signal again.
  expect([0, 143], replica.output()).toContain(await replica.exitCode);
}

async function stopsInOrder(replicas: Replicas, replica: Replica): Promise<void> {
  await exitsAtSignal(replicas, replica);
  // Only the test's own session is left, so no lock stays taken.
  expect(await replicas.admin.instances()).toHaveLength(1);
}

describe('a service of the manual', { tags: NEEDED }, () => {
  it.each(Object.entries(LOCKS))('%s ends while its lock stays busy', async (name, { lock, trigger }) => {
    const replicas = await Replicas.of(name);
    const busy = replicas.admin.lock(lock);
    await busy.acquire();
    const replica = await replicas.startWorking('old', trigger);
    await expect.poll(async () => (await busy.inspect()).queue).toHaveLength(1);
    await stopsInOrder(replicas, replica);
    // Exit code 22 of curl is an error status, and so a response.
    expect([0, 22], replica.caller.output()).toContain(await replica.caller.exitCode);
  });

  it.each(Object.entries(REQUESTS))('%s serves a request that it accepted before the signal', async (name, request) => {
    const replicas = await Replicas.of(name, undefined, request.setup);
    const finish = replicas.hold('old');
    const replica = await replicas.startWorking('old', `${request.ready ?? ':'}\n${request.send} -H 'X-Step: 1'`);
    await replicas.begins('old', replica);
    // Longer than a shutdown admits new calls for a lock.
    await Promise.all([stopsInOrder(replicas, replica), sleep(1.5 * SHUTDOWN_WAIT_MS).then(finish)]);
    await outputOf(replica.caller);
  });

  it.each(Object.entries(REQUESTS))('%s ends although a connection sends nothing', async (name, request) => {
    const replicas = await Replicas.of(name, undefined, request.setup);
    const replica = await replicas.startWorking('old', request.ready ?? 'echo $PORT');
    await outputOf(replica.caller);
    const silent = connect(Number(await outputOf(replica.shell('echo $PORT'))), '127.0.0.1');
    onTestFinished(() => void silent.destroy());
    silent.on('error', () => undefined);
    // The server accepts connections in order.
    await outputOf(replica.shell(request.send));
    await stopsInOrder(replicas, replica);
  });

  it('of Nest serves a request that waits for its lock for longer than a shutdown allows', async () => {
    const replicas = await Replicas.of('docs/guide/nest/shutdown.md app');
    const busy = replicas.admin.lock('orders/42');
    const lock = await busy.acquire();
    const replica = await replicas.startWorking('old', LOCKS['docs/guide/nest/shutdown.md app']?.trigger);
    await expect.poll(async () => (await busy.inspect()).queue).toHaveLength(1);
    await Promise.all([stopsInOrder(replicas, replica), sleep(1.5 * SHUTDOWN_WAIT_MS).then(() => lock.release())]);
    await outputOf(replica.caller);
  });

  it('of Nest responds to a request that still holds its lock when the application begins to close', async () => {
    const name = 'docs/guide/nest/shutdown.md app';
    const service = SERVICES[name] ?? expect.fail(name);
    const withHook = (source: string): string =>
      withStep(service)(source).replace('onApplicationShutdown()', "onModuleDestroy() { console.log('closing'); }\n$&");
    const replicas = await Replicas.of(name, withHook);
    const finish = replicas.hold('old');
    const replica = await replicas.startWorking('old', service.trigger);
    await replicas.begins('old', replica);
    await Promise.all([stopsInOrder(replicas, replica), expect.poll(replica.output).toContain('closing').then(finish)]);
    expect(await outputOf(replica.caller)).toBe('paid');
  });

  it.each(['docs/guide/nest/shutdown.md app', 'examples/commonjs-nest'])(
    '%s ends although a request hangs',
    async (name) => {
      const service = SERVICES[name] ?? expect.fail(name);
      const replicas = await Replicas.of(name, withStep(service));
      replicas.hold('old');
      const replica = await replicas.startWorking('old', service.trigger);
      await replicas.begins('old', replica);
      await exitsAtSignal(replicas, replica);
      // The function never ended, so its lock passes on only when the session expires.
      expect((await replicas.admin.listLocks()).locks).toHaveLength(1);
      await expect.poll(async () => (await replicas.admin.listLocks()).locks).toEqual([]);
    },
  );

  it.each(['docs/guide/shutdown.md server', 'docs/guide/nest/shutdown.md app'])(
    '%s tells a caller that keeps its connection busy to close it',
    async (name) => {
      const replicas = await Replicas.of(name, withStep(SERVICES[name] ?? expect.fail(name)));
      const replica = await replicas.startWorking('old', 'echo $PORT');
      const url = `http://127.0.0.1:${Number(await outputOf(replica.caller))}/orders/42/pay`;
      const agent = new Agent({ keepAlive: true });
      onTestFinished(() => agent.destroy());
      const callUntilTold = async (): Promise<void> => {
        for (let isKept = true; isKept;) {
          const [response] = await once(httpRequest(url, { method: 'POST', agent }).end(), 'response');
          await once(response.resume(), 'end');
          isKept = response.headers.connection !== 'close';
        }
      };
      const finish = replicas.hold('old');
      const calls = callUntilTold();
      await replicas.begins('old', replica);
      await Promise.all([stopsInOrder(replicas, replica), sleep(SHUTDOWN_WAIT_MS / 2).then(finish), calls]);
      replicas.expectExactCounts();
    },
  );

  const steps = [...Object.entries(SERVICES), ...FURTHER_STEPS].filter(([name]) => !WITHOUT_OWN_WORK.includes(name));
  it.each(steps)('%s outlives a step that throws', async (name, service) => {
    const replicas = await Replicas.of(name, withStep(service), service.setup);
    writeFileSync(join(replicas.run.folder, 'throw-once'), 'pending');
    const replica = await replicas.startWorking('old', service.trigger);
    await expect.poll(() => replicas.read('throw-once')).toBe('');
    await replica.caller.exitCode;
    await stopsInOrder(replicas, replica);
  });
});
