// A valid sample of each call of the Nest subpath. Each is tried in an application, where some mistakes first show.
import type { ModuleMetadata } from '@nestjs/common';
import { Test, type TestingModule } from '@nestjs/testing';
import type { TestCluster } from '@latchkey/testing';
import { CONNECT_RULES } from '../../connect-options.js';
import { kindOf } from '../../options/kind-of.js';
import { CRON, LIVE, LOCK, namesFunction, optionalKey, PARTITIONS, SCHEDULE } from '../../test-support/public-calls.js';
import { subject, type Subject } from '../../test-support/call-subject.js';
import { ANY_JSON } from '../../test-support/wrong-values.js';
import * as nest from '../index.js';

const LOCKED = { ...LOCK, mode: 'read', permits: 2, weight: 1, waitMs: 1, maxHoldMs: 60_000, owner: ANY_JSON } as const;
const SETTINGS = { ...LIVE, namespace: 'a', path: 'b' };
const UNUSED_BY_LOADER = new Set<unknown>(['apply', 'health', 'report']);
const isList = (value: unknown): boolean => Array.isArray(value) && value.length > 0;
const layers = (place: unknown, value: unknown): boolean => (place === 0 || place === 'namespace') && isList(value);
const lockNames = (place: unknown, value: unknown): boolean => place === 0 && isList(value);

async function runApplication(
  root: ModuleMetadata['imports'] = [],
  providers: ModuleMetadata['providers'] = [],
  use: (application: TestingModule) => unknown = () => undefined,
): Promise<void> {
  const builder = Test.createTestingModule({ imports: root, providers });
  const ignore = (): void => undefined;
  const application = await builder.setLogger({ log: ignore, warn: ignore, error: ignore }).compile();
  try {
    await use(await application.init());
  } finally {
    await application.close();
  }
}

const rootOf = (cluster: TestCluster, options?: object) =>
  nest.LatchkeyModule.forRoot({ ...cluster.connectOptions, ...options });

/** Turns a decorator's factory into a call that decorates a method, starts its application, and calls it. */
const applied =
  <Args extends unknown[]>(cluster: TestCluster, factory: (...args: Args) => MethodDecorator) =>
  (...args: Args): Promise<void> => {
    class Service {
      async method(): Promise<void> {}
    }
    const descriptor = Object.getOwnPropertyDescriptor(Service.prototype, 'method') ?? {};
    Object.defineProperty(
      Service.prototype,
      'method',
      factory(...args)(Service.prototype, 'method', descriptor) ?? descriptor,
    );
    const feature = nest.LatchkeyModule.forFeature([{ namespace: 'a', path: 'b' }]);
    return runApplication([rootOf(cluster), feature], [Service], (application) => application.get(Service).method());
  };

export const NEST_SUBJECTS: Readonly<Record<string, Subject>> = {
  decorators: {
    refusal: /would never run: import/,
    ...subject(
      (_client, cluster) => ({
        Locked: applied(cluster, nest.Locked),
        LeaderOnly: applied(cluster, nest.LeaderOnly),
        CronOnce: applied(cluster, nest.CronOnce),
        Partitioned: applied(cluster, (group: string, options: nest.PartitionedOptions) =>
          nest.Partitioned(group, options),
        ),
        OnConfigChange: applied(cluster, nest.OnConfigChange),
        ApplyConfig: applied(cluster, nest.ApplyConfig),
        ConfigHealth: applied(cluster, nest.ConfigHealth),
      }),
      {
        Locked: { args: ['a', {}], options: LOCKED, enums: ['mode'], alsoTakes: lockNames },
        LeaderOnly: { args: ['a', {}], options: { autoStart: false, startEarly: true, progressTimeoutMs: 60_000 } },
        CronOnce: { args: [SCHEDULE, { name: 'a' }], options: { ...CRON, name: 'a' } },
        Partitioned: { args: ['a', { count: 2 }], options: PARTITIONS, alsoTakes: namesFunction },
        OnConfigChange: {
          args: ['a', 'b', {}],
          options: { reveal: true },
          alsoTakes: (place, value) => layers(place, value) || (place === 1 && optionalKey(0, value)),
        },
        ApplyConfig: { args: ['a', 'b'] },
        ConfigHealth: { args: ['a', 'b'] },
      },
    ),
  },
  modules: subject(
    (_client, cluster) => ({
      forRoot: (options: Omit<nest.LatchkeyModuleOptions, keyof typeof cluster.connectOptions>) =>
        runApplication([
          kindOf(options) === 'Object'
            ? rootOf(cluster, options)
            : Reflect.apply(nest.LatchkeyModule.forRoot, undefined, [options]),
        ]),
      forFeature: (options: nest.LiveConfigOptions) =>
        runApplication([rootOf(cluster), nest.LatchkeyModule.forFeature([options])]),
      forTest: (options: nest.LatchkeyTestingOptions) => runApplication([nest.LatchkeyTestingModule.forRoot(options)]),
      loader: (options: nest.LiveConfigOptions) => nest.latchkeyConfigLoader(cluster.connectOptions, options)(),
      pingCheck: (key: string, options: { timeoutMs?: number }) =>
        runApplication([rootOf(cluster)], [], (application) =>
          application.get(nest.LatchkeyHealthIndicator).pingCheck(key, options),
        ),
    }),
    {
      forRoot: {
        args: [{}],
        options: { runJobs: false, clientJobsAtShutdown: 'wait', waitForClientWork: true, shutdownTimeoutMs: 1 },
        otherOptions: Object.keys(CONNECT_RULES),
      },
      forFeature: { args: [{ namespace: 'a' }], options: SETTINGS, alsoTakes: layers },
      loader: {
        args: [{ namespace: 'a' }],
        options: SETTINGS,
        alsoTakes: (place, value) => layers(place, value) || UNUSED_BY_LOADER.has(place),
      },
      pingCheck: { args: ['a', {}], options: { timeoutMs: 60_000 }, alsoTakes: optionalKey },
      forTest: { args: [{}], options: { settings: {} } },
    },
  ),
};
