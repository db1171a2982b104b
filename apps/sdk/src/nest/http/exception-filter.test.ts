import { Controller, Get, GoneException, Param, type ArgumentsHost } from '@nestjs/common';
import { Test } from '@nestjs/testing';
import { expect, it, onTestFinished } from 'vitest';
import { Latchkey } from '../../index.js';
import { LatchkeyExceptionFilter, LatchkeyModule, Locked } from '../index.js';
import { cluster, logged, useReplicas } from '../test-support/replicas.js';

useReplicas();

@Controller()
class Orders {
  @Get(':id') @Locked('orders/:0', { waitMs: 0 }) async pay(@Param('id') id: string) {
    return { id };
  }
}

it('responds with 409 for a held lock and 503 for an unavailable cluster, and logs the details', async () => {
  const imports = [LatchkeyModule.forRoot({ ...cluster.connectOptions, requestTimeoutMs: 1_000 })];
  const module = await Test.createTestingModule({ imports, controllers: [Orders] }).compile();
  const app = module.createNestApplication().useGlobalFilters(new LatchkeyExceptionFilter());
  onTestFinished(() => app.close());
  await app.listen(0, '127.0.0.1');
  const get = async (id: number) => {
    const response = await fetch(`${await app.getUrl()}/${id}`, { headers: { connection: 'close' } });
    return [response.status, response.headers.get('retry-after'), await response.json()];
  };

  await (await cluster.connect()).lock('orders/1').acquire({ owner: 'billing' });
  const message = 'lock "orders/1" is held by another caller';
  expect(await get(1)).toEqual([409, null, { statusCode: 409, code: 'LOCK_HELD', message }]);
  expect(await get(2)).toEqual([200, null, { id: '2' }]);
  await cluster.partition(app.get(Latchkey));
  expect(await get(2)).toEqual([503, '1', expect.objectContaining({ code: 'UNAVAILABLE' })]);
  expect(logged).toEqual([
    expect.stringMatching(/owner "billing".* instance ".+@/),
    expect.stringContaining('partitioned'),
  ]);
  await cluster.heal();
});

it('responds with 409 for the refusal of fenceSql, unless the application has chosen a response', async () => {
  const refusal = Object.assign(new Error('query failed'), { driverError: { code: 'LKF01' } });
  @Controller()
  class Writes {
    @Get('refused') refused() {
      throw refusal;
    }
    @Get('chosen') chosen() {
      throw new GoneException('gone', { cause: refusal });
    }
  }
  const module = await Test.createTestingModule({ controllers: [Writes] }).compile();
  const app = module.createNestApplication().useGlobalFilters(new LatchkeyExceptionFilter());
  onTestFinished(() => app.close());
  await app.listen(0, '127.0.0.1');
  const get = async (path: string) =>
    (await fetch(`${await app.getUrl()}/${path}`, { headers: { connection: 'close' } })).json();
  expect(await get('refused')).toMatchObject({ statusCode: 409, code: 'STALE_FENCING_TOKEN' });
  expect(await get('chosen')).toMatchObject({ statusCode: 410 });
});

it('shows a GraphQL caller nothing about the holder', async () => {
  await (await cluster.connect()).lock('orders/1').acquire({ owner: 'billing' });
  const host = { getType: () => 'graphql' } as ArgumentsHost;
  const refused = (await cluster.connect()).lock('orders/1').acquire({ waitMs: 0 });
  const shown = refused.catch((error) => new LatchkeyExceptionFilter().catch(error, host));
  await expect(shown).rejects.toThrow(/^lock "orders\/1" is held by another caller$/);
  await expect(shown).rejects.not.toHaveProperty('details');
});
