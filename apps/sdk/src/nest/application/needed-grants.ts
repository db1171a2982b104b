import { MetadataScanner, type DiscoveryService } from '@nestjs/core';
import { rethrowWithMissingGrants } from '../../jobs/access.js';
import type { NeededGrant } from '../../jobs/grant-commands.js';
import { configGrants, FEATURE_OPTIONS } from '../config/config-source.js';
import { nameJobs } from '../cron/job-names.js';
import { declaredLocks } from '../locks/declared-locks.js';
import { decoratedMethodsOf, type Declaration } from './discovery.js';
import type { LatchkeyRuntime } from './latchkey.runtime.js';

/** Rethrows the error of a start. A refusal gets all the grants that the application lacks, so that one more start is enough. */
export function failStart(error: unknown, runtime: LatchkeyRuntime, discovery: DiscoveryService): Promise<never> {
  return rethrowWithMissingGrants(error, runtime.client, () => neededGrants(discovery, runtime.runsJobs));
}

/** The grants that an application's settings and decorated methods need. It works before the providers are built. */
function neededGrants(discovery: DiscoveryService, runsJobs: boolean): readonly NeededGrant[] {
  const wrappers = [...discovery.getProviders(), ...discovery.getControllers()];
  const scanner = new MetadataScanner();
  const providers = wrappers.flatMap(({ instance: built, token, host }) => {
    // Until a factory has been called, its token is all that tells what it builds.
    const instance: unknown = built ?? (typeof token === 'function' ? Object.create(token.prototype ?? null) : null);
    if (typeof instance !== 'object' || instance === null) return [];
    return { instance, moduleName: host?.name ?? 'a module', call: () => undefined };
  });
  const declarations = providers.flatMap((provider): Declaration[] =>
    decoratedMethodsOf(provider.instance, scanner).map((method) => ({ ...method, ...provider })),
  );
  const locks = providers
    .flatMap(({ instance }) => declaredLocks(instance))
    .map((name): NeededGrant => ({ kind: 'lock lock', name }));
  const triggers = declarations.map(({ trigger }) => trigger);
  const settings = [
    ...wrappers.flatMap(({ metatype }) => FEATURE_OPTIONS.get(Object(metatype)) ?? []),
    ...triggers.flatMap((trigger) => (trigger.decorator === 'OnConfigChange' ? trigger : [])),
  ].flatMap(configGrants);
  if (!runsJobs) return [...settings, ...locks];
  const groups = triggers.flatMap((trigger): NeededGrant[] => {
    if (trigger.decorator === 'LeaderOnly') return [{ kind: 'lock election', name: trigger.name }];
    return trigger.decorator === 'Partitioned' ? [{ kind: 'partitions', name: trigger.group }] : [];
  });
  return [
    ...settings,
    ...locks,
    ...groups,
    ...jobNames(declarations).map((name): NeededGrant => ({ kind: 'job', name })),
  ];
}

function jobNames(declarations: readonly Declaration[]): readonly string[] {
  try {
    return [...nameJobs(declarations).values()];
  } catch {
    // A clash of names must not hide the refusal. The next start reports it.
    return [];
  }
}
