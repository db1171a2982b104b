import { inspect } from 'node:util';
import { ConsoleLogger } from '@nestjs/common';
import { isObservable } from 'rxjs';
import { describe, expect, it, vi } from 'vitest';
import { Latchkey } from '../index.js';
import { cluster, startReplica, useReplicas } from './test-support/replicas.js';

useReplicas();

type Report = Record<string, unknown> & Iterable<unknown> & AsyncIterable<unknown>;

function circular(): Report {
  const report = Object({ rows: [1] });
  return Object.assign(report, { report });
}

describe('a result of runOnce that was not stored', () => {
  it('throws at each use by a later caller', async () => {
    const client = await cluster.connect();
    await client.runOnce('m', circular);
    const result: Report = Object(await client.runOnce('m', circular));
    const uses = [
      () => result?.['rows'] ?? [],
      () => 'rows' in result,
      () => Object.entries(result),
      () => [...result],
      () => result[Symbol.asyncIterator],
      () => result[Object(Symbol).toPrimitive],
      () => JSON.stringify({ result }),
    ];
    const message = expect.stringContaining(
      'once/m has run, but its result was not stored: result.report is a circular',
    );
    for (const use of uses)
      expect(use).toThrow(expect.objectContaining({ code: 'INVALID_ARGUMENT', message, details: { field: 'result' } }));
  });

  it('can be returned, logged and provided by a program that ignores it, which runs once', async () => {
    const migrate = vi.fn<() => Report>(circular);
    const useFactory = (client: Latchkey): Promise<unknown> =>
      client.lock('start').run(() => client.runOnce('m', migrate));
    const providers = [{ provide: 'migrated', useFactory, inject: [Latchkey] }];
    await startReplica({ providers });
    const later = await startReplica({ providers });
    const result: object = later.get('migrated');
    expect(inspect(result)).toContain('circular reference');
    using output = vi.spyOn(process.stdout, 'write').mockReturnValue(true);
    new ConsoleLogger().log(result);
    expect(output).toHaveBeenCalledWith(expect.stringContaining('circular reference'));
    expect([isObservable(result), 'pipe' in result]).toEqual([false, false]);
    await later.close();
    expect(migrate).toHaveBeenCalledOnce();
  });
});
