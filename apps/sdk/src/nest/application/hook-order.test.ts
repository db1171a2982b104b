import { Module, type Type } from '@nestjs/common';
import { ModulesContainer } from '@nestjs/core';
import { Test } from '@nestjs/testing';
import { expect, it } from 'vitest';
import { orderHooks } from './hook-order.js';

it.each([
  ['first', ['moved', 'inner', 'outer']],
  ['last', ['inner', 'outer', 'moved']],
] as const)('makes Nest start a module %s, and stop in the reverse order', async (position, order) => {
  const [started, stopped]: [string[], string[]] = [[], []];
  const moduleOf = (name: string, imports: Type[]): Type => {
    @Module({ imports })
    class Recording {
      onModuleInit = (): unknown => started.push(name);
      onModuleDestroy = (): unknown => stopped.push(name);
    }
    return Recording;
  };
  const moved = moduleOf('moved', [moduleOf('inner', [])]);
  const app = await Test.createTestingModule({ imports: [moduleOf('outer', [moved])] }).compile();
  orderHooks(app.get(ModulesContainer), moved, position);
  await app.init();
  await app.close();
  expect([started, stopped]).toEqual([order, order.toReversed()]);
});
