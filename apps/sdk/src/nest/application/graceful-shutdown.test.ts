// @module-tag posix
import { Controller, Get, Module, type INestApplicationContext } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { expect, it, onTestFinished, vi } from 'vitest';
import { enableGracefulShutdown, LatchkeyModule, Locked } from '../index.js';
import { cluster, Gate, useReplicas } from '../test-support/replicas.js';

useReplicas();

function setUp() {
  const events: string[] = [];
  const gate = new Gate();
  @Controller()
  class Orders {
    @Get() @Locked('orders') async pay() {
      await gate.pass();
      events.push('paid');
      return 'paid';
    }
    onModuleDestroy = () => events.push('destroyed');
  }
  @Module({ imports: [LatchkeyModule.forRoot(cluster.connectOptions)], controllers: [Orders] })
  class AppModule {}
  const exit = vi.spyOn(process, 'exit').mockImplementation(() => events.push('exit') as never);
  onTestFinished(() => exit.mockRestore());
  return { events, gate, AppModule, exited: () => vi.waitUntil(() => events.includes('exit'), { timeout: 60_000 }) };
}

/** Returns a function that calls the listeners of both signals. A real signal would also reach the test runner's. */
function enable(app: INestApplicationContext): () => void {
  enableGracefulShutdown(app);
  const calls = (['SIGINT', 'SIGTERM'] as const).flatMap((name) =>
    process
      .listeners(name)
      .slice(-1)
      .map((listener) => {
        process.off(name, listener);
        return () => listener(name);
      }),
  );
  return () => calls.forEach((call) => call());
}

it('refuses connections, finishes the accepted request, closes the application and exits', async () => {
  const { events, gate, AppModule, exited } = setUp();
  const app = await NestFactory.create(AppModule, { logger: false, abortOnError: false });
  const signal = enable(app);
  await app.listen(0, '127.0.0.1');
  const response = fetch(await app.getUrl());
  await gate.reachedBy(1);
  signal();
  expect(app.getHttpServer().listening).toBe(false);
  gate.open();
  expect([await (await response).text(), (await response).headers.get('connection')]).toEqual(['paid', 'close']);
  await exited();
  expect(events).toEqual(['paid', 'destroyed', 'exit']);
});

it('closes an application context', async () => {
  const { events, AppModule, exited } = setUp();
  enable(await NestFactory.createApplicationContext(AppModule, { logger: false, abortOnError: false }))();
  await exited();
  expect(events).toEqual(['destroyed', 'exit']);
});
