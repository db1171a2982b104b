import type { Type } from '@nestjs/common';
import type { ModulesContainer } from '@nestjs/core';

/**
 * Moves a module to one end of the order in which Nest calls lifecycle hooks. Nest has no hook for "every provider has started" or
 * "no provider has stopped yet"; it sorts modules by their undocumented `distance`, once, after it has built them all.
 * Nest 11 and 12 reverse that order for shutdown, and Nest 10 does not. test/distribution/packages/nest.isolated.release.test.ts checks each version.
 */
export function orderHooks(modules: ModulesContainer, type: Type, position: 'first' | 'last'): void {
  for (const module of modules.values())
    if (module.metatype === type) module.distance = position === 'first' ? Number.POSITIVE_INFINITY : -1;
}
