import { it } from 'vitest';
import { PostgresServer } from '../../../support/replicated-postgres.js';
import { expectRaisedTokens, serve } from './manual-process.js';

// The simulator takes it as given that Postgres tells one run of a server from the next.
it("issues no token again on a copy of the server's files", { tags: ['postgres'] }, async () => {
  await using original = await PostgresServer.start();
  const active = await serve(original.url);
  const kept = await active.lock();
  const files = await original.baseBackup();
  const last = await active.lock();
  await active.stop();
  await using copy = await PostgresServer.startOn(files);
  const next = await serve(copy.url);
  await expectRaisedTokens(next, kept, last);
  await next.stop();
});
