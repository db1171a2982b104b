import { NestFactory } from '@nestjs/core';
import { expect, it, onTestFinished, vi } from 'vitest';
import { LIMIT_CASES } from '../../faults/limits/cases/index.js';
import { startMemoryNode } from '../../../apps/server/src/test-support/memory-node.js';
import { entryPointsOf } from '../permissions/matrix/entry-points.js';

it('`npm run test:faults -- limits` drives every route, event and operation', async () => {
  const create = vi.spyOn(NestFactory, 'create');
  const node = await startMemoryNode();
  onTestFinished(() => node.stop());
  const driven = new Set(LIMIT_CASES.flatMap(({ drives }) => drives));
  expect([...driven].sort()).toEqual([...entryPointsOf(await create.mock.results[0]?.value)].sort());
});
