import type { Server, ServerResponse } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import { NestFactory } from '@nestjs/core';
import { AppModule } from './app.module.js';

async function bootstrap(): Promise<void> {
  const app = await NestFactory.create(AppModule);
  const server: Server = app.getHttpServer();
  const running = new Set<ServerResponse>();
  server.prependListener('request', (_request, response) => {
    running.add(response);
    response.on('close', () => running.delete(response));
  });

  // It waits for requests, because a connection can stay open for ever.
  async function finishRequests(): Promise<void> {
    server.close();
    const deadline = Date.now() + 25_000;
    while (running.size > 0 && Date.now() < deadline) {
      for (const each of running) if (!each.headersSent) each.setHeader('Connection', 'close');
      await sleep(100);
    }
    server.closeAllConnections();
  }
  async function stop(): Promise<void> {
    await Promise.race([finishRequests(), sleep(7_000)]);
    await app.close();
    process.exit();
  }
  let stopped: Promise<void> | undefined;
  for (const name of ['SIGINT', 'SIGTERM']) process.on(name, () => (stopped ??= stop()));

  await app.listen(process.env.PORT ?? 3000, process.env.LISTEN_HOST ?? '127.0.0.1');
  console.log(`listening on ${await app.getUrl()}`);
}
void bootstrap();
