import 'reflect-metadata';
import type { EventEmitter } from 'node:events';
import type { Server } from 'node:http';
import type { Socket } from 'node:net';
import { setTimeout } from 'node:timers/promises';
import { NestFactory } from '@nestjs/core';
import type { NestFastifyApplication } from '@nestjs/platform-fastify';
import {
  ClusterNode,
  NodeEvents,
  NodeStatus,
  type Loggers,
  type NodeService,
  type Stores,
  type SystemClock,
} from '@latchkey/node-service';
import { AppModule } from './app.module.js';
import { CLOCK, NODE_SERVICE } from '../injection-tokens.js';
import { ApiDocs } from '../features/docs/api-docs.js';
import { ClientGateway } from '../transport/sdk-wire/client.gateway.js';
import { HttpAdapter } from '../transport/http/http-adapter.js';
import { HttpGate } from '../transport/http/http-gate.js';
import { SocketAdapter } from '../transport/socket-io/socket-adapter.js';
import { WaitingAcquires } from '../api/requests/waiting-acquires.js';
import { logWarnings } from '../logging/log-warnings.js';
import { NestLogger } from '../logging/nest-logger.js';
import { Metrics } from '../features/metrics/metrics.js';
import type { NodeSettings } from '../settings/settings.js';
import { SettingsError } from '../settings/settings-error.js';
import { acceptClientTls } from '../admission/client-tls.js';
import { withTrust } from '../settings/with-trust.js';

/** How long a stop waits for requests in flight. */
const DRAIN_MS = 200;
const DRAIN_STEP_MS = 10;

const noAuthentication = (host: string): string =>
  `is empty or unset, and the cluster has no authentication, so anyone who reaches ${host} would have full access. ` +
  'Set it on every node to the output of `openssl rand -hex 32`, or set LATCHKEY_AUTH=off to accept that';

export type RunningNode = {
  /** Where clients connect. */
  readonly url: string;
  readonly clusterNode: ClusterNode;
  /**
   * Hands leadership over, stops accepting requests, lets those in flight finish, and releases all resources.
   * Idempotent.
   */
  stop(): Promise<void>;
};

/** A node that neither listens nor has opened its store. */
export type BuiltNode = {
  readonly app: NestFastifyApplication;
  readonly clusterNode: ClusterNode;
  readonly start: () => Promise<void>;
  /** Drops the clients and closes the stores, but keeps the application and the state. Not while `start` runs. */
  readonly retire: () => Promise<void>;
  /** Idempotent. Not while `start` runs. */
  readonly stop: () => Promise<void>;
};

export type NodeEnd = {
  /** Called when the node has failed for good. The process should exit. */
  readonly onFailed: (error: unknown) => void;
  /** Called when the cluster has removed this node, which should then be stopped. */
  readonly onRemoved: () => void;
};

/**
 * Starts one node in this process: listens to clients first, so that a taken port is found before the database is
 * claimed, then to its peers.
 */
export async function startNode(given: NodeSettings, loggers: Loggers, end: NodeEnd): Promise<RunningNode> {
  await given.clientTls?.credentials.verify();
  const settings = await withTrust(given, loggers);
  const built = await buildNode(settings, loggers, end).catch((error: unknown) => {
    settings.trust?.close();
    throw error;
  });
  const { app, clusterNode, start } = built;
  const stop = (): Promise<void> => built.stop().finally(() => settings.trust?.close());
  try {
    await app.listen(settings.clientPort, settings.clientHost);
    await start();
  } catch (error) {
    await stop();
    throw error;
  }
  const url = (await app.getUrl()).replace(/^http/, settings.clientTls === null ? 'http' : 'https');
  return { url, clusterNode, stop };
}

/** @param stores default: those that the settings name */
export async function buildNode(
  settings: NodeSettings,
  loggers: Loggers,
  { onFailed, onRemoved }: NodeEnd,
  stores?: Stores,
): Promise<BuiltNode> {
  const app = await createApp(settings, loggers, stores);
  if (settings.clientTls !== null) acceptClientTls(app.getHttpServer(), settings.clientTls, loggers.part('tls'));
  const sockets = followSockets(app.getHttpServer());
  app.get(ApiDocs).describe(app);
  const clusterNode = app.get(ClusterNode);
  const fail = (error: Error): void => {
    clusterNode.beginStop();
    onFailed(error);
  };
  app.get(NodeEvents).onFailed(fail);
  // Only the cluster's state tells whether "latchkey auth enable" was run. Until then the node serves no client.
  clusterNode.onCaughtUp(() => {
    if (settings.requiresAuth === true && !settings.bootstrapToken && !clusterNode.state.reader.auth.isEnabled)
      fail(new SettingsError('LATCHKEY_BOOTSTRAP_TOKEN', noAuthentication(settings.clientHost)));
  });
  app.get(NodeEvents).onRemoved(onRemoved);
  const clock = app.get<SystemClock>(CLOCK);
  let end = abandonNode;
  let stopped: Promise<void> | null = null;
  return {
    app,
    clusterNode,
    start: async () => {
      // Fastify finishes its routes when it listens, which it does not behind a `Front`.
      await app.getHttpAdapter().getInstance().ready();
      const service = app.get<NodeService>(NODE_SERVICE);
      await service.start();
      if (settings.trust !== undefined) settings.trust.store = service.logins;
      app.getHttpServer().once('close', logWarnings(app.get(NodeStatus), loggers.part('node')));
      end = stopNode;
    },
    retire: () => retireNode(app, sockets),
    stop: () => (stopped ??= end(app, clusterNode, sockets).finally(() => clock.close())),
  };
}

/** Releases a node that has not started. */
async function abandonNode(
  app: NestFastifyApplication,
  clusterNode: ClusterNode,
  sockets: ReadonlySet<Socket>,
): Promise<void> {
  app.get(Metrics).stop();
  await closeApp(app, sockets);
  // The store may be open already. The error of the start is the one to report.
  await clusterNode.replica.stop().catch(() => undefined);
}

async function createApp(settings: NodeSettings, loggers: Loggers, stores?: Stores): Promise<NestFastifyApplication> {
  const adapter = new HttpAdapter();
  const module = await AppModule.register(settings, loggers, stores);
  const app = await NestFactory.create<NestFastifyApplication>(module, adapter, {
    logger: new NestLogger(loggers.part('nest')),
    bodyParser: false,
    abortOnError: false,
  });
  app.get(HttpGate).attach(adapter.getInstance());
  app.useWebSocketAdapter(new SocketAdapter(app));
  return app;
}

async function stopNode(
  app: NestFastifyApplication,
  clusterNode: ClusterNode,
  sockets: ReadonlySet<Socket>,
): Promise<void> {
  const service = app.get<NodeService>(NODE_SERVICE);
  clusterNode.beginStop();
  const server: Server = app.getHttpServer();
  // Tell keep-alive clients to close with the next response. A request that is cut off is lost, and its outcome is
  // unknown.
  server.prependListener('request', (_request, response) => response.setHeader('connection', 'close'));
  // Hand over while clients are still connected. Their requests meanwhile are served via the new leader.
  await clusterNode.handOverLeadership();
  app.get(ClientGateway).disconnectAll();
  app.get(WaitingAcquires).endWaits();
  await closedOrLate(sockets);
  server.closeIdleConnections();
  app.get(Metrics).stop();
  try {
    // HTTP requests are not retried automatically, so those in flight get their responses before the node stops.
    await closeApp(app, sockets);
  } finally {
    await service.stop();
  }
}

async function retireNode(app: NestFastifyApplication, sockets: ReadonlySet<Socket>): Promise<void> {
  app.get(ClientGateway).disconnectAll();
  app.get(WaitingAcquires).endWaits();
  const before = [...sockets];
  // Requests in flight get their responses first.
  const dropped = setTimeout(DRAIN_MS).then(() => before.forEach((socket) => socket.destroy()));
  await Promise.all([app.get<NodeService>(NODE_SERVICE).stop(), dropped]);
}

/** Waits until all sockets have closed, for at most `DRAIN_MS`. That gives busy clients time for one more request. */
async function closedOrLate(sockets: ReadonlySet<Socket>): Promise<void> {
  const endMs = performance.now() + DRAIN_MS;
  while (sockets.size > 0 && performance.now() < endMs) await setTimeout(DRAIN_STEP_MS);
}

/**
 * Closes the application without waiting for any client, such as a websocket that ignores the close frame, or one that
 * connected while the node started.
 */
async function closeApp(app: NestFastifyApplication, sockets: ReadonlySet<Socket>): Promise<void> {
  const cutOff = setInterval(() => {
    for (const socket of sockets) socket.destroy();
  }, DRAIN_MS);
  try {
    await app.close();
    // A server that does not listen itself closes without waiting for its connections.
    while (sockets.size > 0) await setTimeout(DRAIN_STEP_MS);
  } finally {
    clearInterval(cutOff);
  }
}

/** Tracks the open connections, including those that were upgraded. */
function followSockets(server: Server): ReadonlySet<Socket> {
  const sockets = new Set<Socket>();
  const follow = (socket: Socket, use: EventEmitter = socket): void => {
    sockets.add(socket);
    use.once('close', () => sockets.delete(socket));
  };
  // The second comes from `Front`.
  server.on('connection', follow).on('lent', follow);
  return sockets;
}
