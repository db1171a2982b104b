// Reports decorated methods that the module cannot start, or has not been able to start yet.
import { Logger } from '@nestjs/common';
import type { DiscoveryService, MetadataScanner, ModulesContainer } from '@nestjs/core';
import { logger } from '../logging.js';
import { isHook, isLedElsewhere, watchBuilt } from '../triggers.js';
import { decoratedMethodsOf, describeMethod, instancesOf, isCalledByModule, type Declaration } from './discovery.js';
import type { LatchkeyRuntime } from './latchkey.runtime.js';

/**
 * Reports decorated methods that discovery misses, because Nest also builds guards, pipes and lazily loaded modules.
 */
export function watchForUndiscovered(
  modules: ModulesContainer,
  scanner: MetadataScanner,
  declarations: readonly Declaration[],
): void {
  const classes = new Set(declarations.map(({ instance }) => instance.constructor));
  const elections = declarations.flatMap(({ trigger }) => (trigger.decorator === 'LeaderOnly' ? trigger.name : []));
  const instances = new Set(declarations.map(({ instance }) => instance));
  // A request-scoped class is built for every request.
  const reported = new Set<unknown>();
  watchBuilt(modules, (instance) => {
    if (instances.has(instance) || reported.has(instance.constructor)) return;
    for (const method of decoratedMethodsOf(instance, scanner)) {
      const { trigger } = method;
      if (trigger.decorator === 'LeaderOnly' && !isCalledByModule(trigger) && elections.includes(trigger.name))
        continue;
      const name = describeMethod(method);
      if (!classes.has(instance.constructor))
        throw new Error(
          `${name} will never run: it must be in a provider or controller of a module that is not loaded lazily`,
        );
      if (isHook(trigger))
        logger.warn(`${name} runs on the provider, but not on the guard, pipe or lazily loaded instance of its class`);
    }
    reported.add(instance.constructor);
  });
}

export function warnOfMissingInit(
  runtime: LatchkeyRuntime,
  discovery: DiscoveryService,
  scanner: MetadataScanner,
): void {
  const methods = [...instancesOf(discovery).keys()].flatMap((each) => decoratedMethodsOf(each, scanner));
  if (methods.length > 0 && runtime.runsJobs)
    logger.warn(
      `${methods.map(describeMethod).join(', ')} cannot start until the application is initialised; startAllMicroservices() does not do that, so also call init() or listen()`,
    );
}

export function warnOfWaitingHook(
  runtime: LatchkeyRuntime,
  declarations: readonly Declaration[],
  waiting: readonly Declaration[],
): void {
  const leaders = declarations.filter((each) => each.trigger.decorator === 'LeaderOnly' && !waiting.includes(each));
  const elsewhere = leaders.filter(({ trigger }) => isLedElsewhere(trigger, runtime));
  const here = leaders.filter((each) => !elsewhere.includes(each));
  const reason = runtime.runsJobs ? 'this replica is not the leader' : 'runJobs is false';
  const warn = (methods: readonly Declaration[], problem: string): void => {
    if (methods.length > 0) logger.warn(`${methods.map(describeMethod).join(', ')} ${problem}`);
  };
  warn(
    waiting,
    'cannot start until every onModuleInit and onApplicationBootstrap has finished. A hook that waits for such work waits for ever. Only onApplicationBootstrap can wait, and only for @LeaderOnly with { startEarly: true }',
  );
  warn(
    elsewhere,
    `does not run here, because ${reason}. The start has not finished; a hook must wait for the effect of such work, and not for the method`,
  );
  warn(
    here,
    'leads, although the start has not finished. If it has failed, close the application or exit, so that another replica can lead',
  );
  if (waiting.length + leaders.length === 0) return;
  // With `bufferLogs`, Nest prints nothing until the start has finished.
  Logger.flush();
}
