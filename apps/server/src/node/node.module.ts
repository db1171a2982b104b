import { ConfigurableModuleBuilder, Global, Module, type FactoryProvider, type InjectionToken } from '@nestjs/common';
import {
  AccessControl,
  Administration,
  AuthAdministration,
  ClusterHealth,
  ClusterNode,
  createNodeService,
  DEFAULT_QUOTA_BYTES,
  NodeEvents,
  NodeStatus,
  RequestExecutor,
  SafeStop,
  SystemClock,
  Waiters,
  WatchHub,
  WatchOpener,
  type Loggers,
  type NodeService,
  type Stores,
} from '@latchkey/node-service';
import type { Clock, PeerTransport } from '@latchkey/replica';
import { ForkedConfigJobs } from '../config-jobs/forked-config-jobs.js';
import { LOGGERS } from '../logging/part-logger.js';
import { SETTINGS, type NodeSettings } from '../settings/settings.js';
import { guardAlone } from '../copies/guard-alone.js';
import { createPeerTransport, createStores } from '../adapters/adapters.js';
import { WitnessFile } from '../copies/witness-file.js';
import { SYSTEM_RANDOM } from '../adapters/system-random.js';
import { CLOCK, NODE_SERVICE } from '../injection-tokens.js';

export type NodeModuleOptions = {
  readonly settings: NodeSettings;
  readonly loggers: Loggers;
  /** Default: the store that the settings name. */
  readonly stores?: Stores;
  /** Default: the transport that the settings name. */
  readonly transport?: PeerTransport;
};

const { ConfigurableModuleClass, MODULE_OPTIONS_TOKEN } = new ConfigurableModuleBuilder<NodeModuleOptions>()
  .setClassMethodName('forRoot')
  .build();

async function nodeServiceOf(options: NodeModuleOptions, clock: Clock, jobs: ForkedConfigJobs): Promise<NodeService> {
  const { settings, loggers } = options;
  const logger = loggers.part('store');
  const stores = options.stores ?? (await createStores(settings, logger));
  return createNodeService({
    options: { ...settings, canHavePeers: settings.peerSecret !== '' || settings.transport !== 'socketio' },
    stores: settings.standby === true ? stores : guardAlone(stores, { settings, logger, clock }),
    transport: options.transport ?? (await createPeerTransport(settings, loggers.part('peers'))),
    witness: settings.storage === 'memory' ? undefined : new WitnessFile(settings, loggers.part('node')),
    clock,
    configJobs: jobs.canFork ? jobs : undefined,
    random: SYSTEM_RANDOM,
    loggers,
  });
}

const servicePart = (provide: InjectionToken, name: keyof NodeService): FactoryProvider => ({
  provide,
  inject: [NODE_SERVICE],
  useFactory: (service: NodeService) => service[name],
});

const PROVIDERS: FactoryProvider[] = [
  { provide: SETTINGS, inject: [MODULE_OPTIONS_TOKEN], useFactory: ({ settings }: NodeModuleOptions) => settings },
  { provide: LOGGERS, inject: [MODULE_OPTIONS_TOKEN], useFactory: ({ loggers }: NodeModuleOptions) => loggers },
  { provide: CLOCK, useFactory: () => new SystemClock() },
  {
    provide: ForkedConfigJobs,
    inject: [SETTINGS, LOGGERS],
    useFactory: ({ quotaBytes = DEFAULT_QUOTA_BYTES }: NodeSettings, loggers: Loggers) =>
      new ForkedConfigJobs({ quotaBytes, logger: loggers.part('node') }),
  },
  { provide: NODE_SERVICE, inject: [MODULE_OPTIONS_TOKEN, CLOCK, ForkedConfigJobs], useFactory: nodeServiceOf },
  servicePart(ClusterNode, 'node'),
  servicePart(NodeEvents, 'events'),
  servicePart(NodeStatus, 'status'),
  servicePart(ClusterHealth, 'health'),
  servicePart(SafeStop, 'safeStop'),
  servicePart(RequestExecutor, 'executor'),
  servicePart(WatchOpener, 'watches'),
  servicePart(WatchHub, 'watchHub'),
  servicePart(AccessControl, 'access'),
  servicePart(AuthAdministration, 'auth'),
  servicePart(Waiters, 'waiters'),
  servicePart(Administration, 'administration'),
];

/** Provides the node service and its parts to the HTTP and socket fronts. */
@Global()
@Module({ providers: PROVIDERS, exports: PROVIDERS })
export class NodeModule extends ConfigurableModuleClass {}
