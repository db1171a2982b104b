import { fileURLToPath } from 'node:url';
import { knownPeers, type PartLogger, type Stores } from '@latchkey/node-service';
import { LogStoreError, type PeerTransport } from '@latchkey/replica';
import { messageOf } from '@latchkey/text';
import { SettingsError } from '../settings/settings-error.js';
import type { NodeSettings } from '../settings/settings.js';
import type { Plugin, StorageFactory, TransportFactory } from '../plugins/plugin.js';

type Contract = {
  readonly variable: string;
  readonly exportName: string;
  readonly missingMethods: (created: unknown) => readonly string[];
};

const STORE_METHODS: { readonly [Port in keyof Stores]: readonly (keyof NonNullable<Stores[Port]>)[] } = {
  logStore: ['load', 'persist', 'close'],
  checkpoints: ['save', 'readRows', 'openView', 'compactLog', 'stageSnapshot', 'installSnapshot'],
  identity: [
    'identify',
    'keepClaim',
    'rememberFounders',
    'rememberJoined',
    'rememberPeers',
    'forgetPeers',
    'markLost',
    'wantVoteBack',
    'startAnew',
  ],
  verifier: ['verify'],
};
const TRANSPORT_METHODS: readonly (keyof PeerTransport)[] = ['start', 'send', 'flush', 'setPeers', 'close'];

const STORAGE: Contract = {
  variable: 'LATCHKEY_STORAGE',
  exportName: 'createStores',
  missingMethods: (stores) =>
    Object.entries(STORE_METHODS).flatMap(([name, methods]) => {
      const port = propertyOf(stores, name) ?? null;
      if (port === null) return name === 'verifier' ? [] : [name];
      return missingFrom(port, methods).map((method) => `${name}.${method}`);
    }),
};

const TRANSPORT: Contract = {
  variable: 'LATCHKEY_TRANSPORT',
  exportName: 'createTransport',
  missingMethods: (transport) => missingFrom(transport, TRANSPORT_METHODS),
};

/** @throws SettingsError if the plug-in cannot be loaded, throws, or returns the wrong shape */
export async function createPluginStores(
  { source, options }: Plugin<StorageFactory>,
  settings: NodeSettings,
  logger?: PartLogger,
): Promise<Stores> {
  const { nodeId, clusterId, dataDir, databaseUrl } = settings;
  const { logStore, checkpoints, identity, verifier, origin } = await create(STORAGE, source, {
    nodeId,
    clusterId,
    dataDir,
    databaseUrl,
    logger,
    options,
  });
  return { logStore, checkpoints, identity, verifier: verifier ?? null, ...(origin && { origin }) };
}

/** @throws SettingsError as `createPluginStores` does */
export function createPluginTransport(
  { source, options }: Plugin<TransportFactory>,
  settings: NodeSettings,
  logger: PartLogger,
): Promise<PeerTransport> {
  const { nodeId, clusterId, peerHost: listenHost, peerPort: listenPort, peerSecret: secret } = settings;
  const peers = knownPeers(settings);
  return create(TRANSPORT, source, { nodeId, clusterId, peers, listenHost, listenPort, secret, logger, options });
}

async function create<Context, Adapter>(
  contract: Contract,
  source: URL | ((context: Context) => Adapter | Promise<Adapter>),
  context: NoInfer<Context>,
): Promise<Adapter> {
  const { variable, exportName } = contract;
  const factory = source instanceof URL ? await importFactory(contract, source) : source;
  const name = source instanceof URL ? `${exportName}() of ${fileURLToPath(source)}` : 'the factory';
  let created: unknown;
  try {
    created = await factory(context);
  } catch (error) {
    throw error instanceof LogStoreError ? error : new SettingsError(variable, `${name} failed: ${firstLineOf(error)}`);
  }
  const missing = contract.missingMethods(created);
  if (missing.length > 0) throw new SettingsError(variable, `the result of ${name} lacks ${missing.join(', ')}`);
  // The methods exist; the conformance suites check what they do.
  return created as Adapter;
}

async function importFactory({ variable, exportName }: Contract, url: URL): Promise<(context: unknown) => unknown> {
  const path = fileURLToPath(url);
  const module: unknown = await import(/* @vite-ignore */ url.href).catch((error: unknown) => {
    throw new SettingsError(variable, `cannot load ${path}: ${firstLineOf(error)}`);
  });
  // Node does not detect every export of a CommonJS module; `default` is its `module.exports`.
  const factory = propertyOf(module, exportName) ?? propertyOf(propertyOf(module, 'default'), exportName);
  if (typeof factory !== 'function')
    throw new SettingsError(variable, `${path} does not export a function named ${exportName}`);
  return (context) => factory(context);
}

function missingFrom(port: unknown, methods: readonly string[]): string[] {
  return methods.filter((method) => typeof propertyOf(port, method) !== 'function').map((method) => `${method}()`);
}

function propertyOf(value: unknown, name: string): unknown {
  return Reflect.get(Object(value), name);
}

function firstLineOf(error: unknown): string {
  return messageOf(error).trim().replace(/\n.*/s, '');
}
