import 'reflect-metadata';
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
  type SystemClock,
} from '@latchkey/node-service';
import { AppModule } from './app.module.js';
import { CLOCK, NODE_SERVICE } from './node/tokens.js';
import { ApiDocs } from './docs/api-docs.js';
import { ClientGateway } from './transport/sdk-wire/client.gateway.js';
import { HttpAdapter } from './transport/http/http-adapter.js';
import { HttpGate } from './transport/http/http-gate.js';
import { SocketAdapter } from './transport/socket-io/socket-adapter.js';
import { WaitingAcquires } from './locks/waiting-acquires.js';
import { logWarnings } from './logging/log-warnings.js';
import { NestLogger } from './logging/nest-logger.js';
import { Metrics } from './metrics/metrics.js';
import type { NodeSettings } from './settings/settings.js';
import { acceptClientTls } from './tls/client-tls.js';

/** Answers that are on their way may finish. */
const DRAIN_MS = 200;
const DRAIN_STEP_MS = 10;

export type RunningNode = {
  /** Where clients connect. */
  readonly url: string;
  readonly clusterNode: ClusterNode;
  /** Hands leadership over, takes no more, lets what is under way finish, and gives everything up. Idempotent. */
  stop(): Promise<void>;
};

export type NodeEnd = {
  /** The node can no longer do its part; the process should exit. */
  readonly onFailed: (error: unknown) => void;
  /** The cluster goes on without this node; it should be stopped. */
  readonly onRemoved: () => void;
};

/**
 * Starts one node in this process: listens to clients first, so that a taken port is found before the database is
 * claimed, then to its peers.
 */
export async function startNode(
  settings: NodeSettings,
  loggers: Loggers,
  { onFailed, onRemoved }: NodeEnd,
): Promise<RunningNode> {
  await settings.clientTls?.credentials.verify();
  const app = await createApp(settings, loggers);
  if (settings.clientTls !== null) acceptClientTls(app.getHttpServer(), settings.clientTls, loggers.part('tls'));
  const sockets = followSockets(app.getHttpServer());
  app.get(ApiDocs).describe(app);
  const clusterNode = app.get(ClusterNode);
  app.get(NodeEvents).onFailed((error) => {
    clusterNode.beginStop();
    onFailed(error);
  });
  app.get(NodeEvents).onRemoved(onRemoved);
  const clock = app.get<SystemClock>(CLOCK);
  try {
    await app.listen(settings.clientPort, settings.clientHost);
    await app.get<NodeService>(NODE_SERVICE).start();
  } catch (error) {
    app.get(Metrics).stop();
    await closeApp(app, sockets);
    // The store may be open already. The error of the start is the one to report.
    await clusterNode.replica.stop().catch(() => undefined);
    clock.close();
    throw error;
  }
  app.getHttpServer().once('close', logWarnings(app.get(NodeStatus), loggers.part('node')));
  let stopped: Promise<void> | null = null;
  return {
    url: (await app.getUrl()).replace(/^http/, settings.clientTls === null ? 'http' : 'https'),
    clusterNode,
    stop: () => (stopped ??= stopNode(app, clusterNode, sockets).finally(() => clock.close())),
  };
}

async function createApp(settings: NodeSettings, loggers: Loggers): Promise<NestFastifyApplication> {
  const adapter = new HttpAdapter();
  const app = await NestFactory.create<NestFastifyApplication>(await AppModule.register(settings, loggers), adapter, {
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
  // Whoever keeps a connection is told to leave it with the next answer: a request that meets the cut is lost, and nobody knows whether
  // it was carried out.
  server.prependListener('request', (_request, response) => response.setHeader('connection', 'close'));
  // While clients are still connected: what they ask meanwhile is answered by way of the new leader.
  await clusterNode.handOverLeadership();
  app.get(ClientGateway).disconnectAll();
  app.get(WaitingAcquires).endWaits();
  await closedOrLate(sockets);
  server.closeIdleConnections();
  app.get(Metrics).stop();
  try {
    // Requests over HTTP are not repeated by anybody: those that are under way are answered before the node gives up.
    await closeApp(app, sockets);
  } finally {
    await service.stop();
  }
}

/** Gives clients that are busy the time to ask once more. */
async function closedOrLate(sockets: ReadonlySet<Socket>): Promise<void> {
  const endMs = performance.now() + DRAIN_MS;
  while (sockets.size > 0 && performance.now() < endMs) await setTimeout(DRAIN_STEP_MS);
}

/** Waits for no client: neither for a websocket that does not answer the goodbye, nor for one that came while the node started. */
async function closeApp(app: NestFastifyApplication, sockets: ReadonlySet<Socket>): Promise<void> {
  const cutOff = setInterval(() => {
    for (const socket of sockets) socket.destroy();
  }, DRAIN_MS);
  try {
    await app.close();
  } finally {
    clearInterval(cutOff);
  }
}

/** The connections that are open at the moment, whatever they have become since. */
function followSockets(server: Server): ReadonlySet<Socket> {
  const sockets = new Set<Socket>();
  server.on('connection', (socket: Socket) => {
    sockets.add(socket);
    socket.once('close', () => sockets.delete(socket));
  });
  return sockets;
}
