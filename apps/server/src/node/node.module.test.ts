import { NestFactory } from '@nestjs/core';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { LeaseClient, Lessor } from '../../../../libs/node-service/src/leases/lessor/index.js';
import { Waiters, WatchHub, type NodeService } from '@latchkey/node-service';
import { HistoryCompactor } from '../../../../libs/node-service/src/cluster/history/history-compactor.js';
import { QueueTimes } from '../../../../libs/node-service/src/locks/queue-times.js';
import { createLoggers } from '../logging/part-logger.js';
import { readSettings } from '../settings/read-settings.js';
import { NodeModule } from './node.module.js';
import { NODE_SERVICE } from '../injection-tokens.js';

afterEach(() => vi.restoreAllMocks());

describe('NodeModule', () => {
  it('provides a node service that reports each applied entry to its parts in a fixed order', async () => {
    const parts = [LeaseClient, QueueTimes, Waiters, HistoryCompactor, Lessor, WatchHub];
    const spies = parts.map((part) => vi.spyOn(part.prototype, 'applied'));
    const settings = readSettings({ LATCHKEY_STORAGE: 'memory', LATCHKEY_LOG_LEVEL: 'silent' });
    const loggers = createLoggers({ nodeId: settings.nodeId, levels: settings.logLevels });
    const module = NodeModule.forRootAsync({ useFactory: async () => ({ settings, loggers }) });
    const app = await NestFactory.createApplicationContext(module, { logger: false });
    const service = app.get<NodeService>(NODE_SERVICE);
    await service.start();
    await service.node.replica.readBarrier();

    await new Promise((succeed, fail) =>
      service.executor.execute(
        [{ id: 1, request: { op: 'put', key: 'colour', value: Uint8Array.of(1) } }],
        { type: 'none' },
        { succeed, fail, waits: () => undefined },
      ),
    );
    await service.stop();
    await app.close();

    const order = spies.flatMap((spy) => spy.mock.invocationCallOrder.slice(0, 1));
    expect(order).toHaveLength(parts.length);
    expect(order).toEqual(order.toSorted((a, b) => a - b));
  });
});
