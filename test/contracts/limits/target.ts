import { once } from 'node:events';
import { Agent, request as httpRequest, type IncomingMessage } from 'node:http';
import { Agent as TlsAgent, request as httpsRequest } from 'node:https';
import { connect as connectTcp, type Socket as TcpSocket } from 'node:net';
import { text } from 'node:stream/consumers';
import { connect as connectTls } from 'node:tls';
import { connect, type ConnectOptions, type Latchkey } from '@latchkey/sdk';
import { io, NodeWebSocket, NodeXHR, type Socket } from 'socket.io-client';
import { fetchWithCredentials } from '../../../apps/cli/src/client/fetch-with-credentials.js';
import { startMemoryNode, type MemoryNode } from '../../../apps/server/src/test-support/memory-node.js';
import { TestClient } from '../../../apps/server/src/test-support/test-client.js';
import { tlsVariables, type TestCertificate } from '../../support/certificates.js';
import { runCli } from '../../support/cli.js';
import type { Ended } from '../../support/launcher/program.js';

export const TOKEN = 'the-bootstrap-token-of-this-cluster';
export const TRANSPORTS = ['websocket', 'polling'] as const;

/** The stock transport copies the whole response for each chunk. With 16 MiB on a busy machine, it misses the node's ping. */
class LinearPolling extends NodeXHR {
  override doPoll(): void {
    const { ca } = this.opts;
    fetchWithCredentials(this.uri(), typeof ca === 'string' ? { tls: { ca } } : {}, {
      signal: new AbortController().signal,
    })
      .then(async (response) =>
        response.ok ? this.onData(await response.text()) : this.onError('poll error', response.status),
      )
      .catch((error: unknown) => this.onError('poll error', error));
  }
}
export const PATIENT = { timeout: 60_000 };

export type HttpRequest = readonly [line: string, body?: unknown, headers?: Readonly<Record<string, string>>];
export type HttpResponse = { readonly status: number; readonly body: Readonly<Record<string, unknown>> };

export const SECURED = { LATCHKEY_BOOTSTRAP_TOKEN: TOKEN };

/** A node with or without TLS, and an administrator's ways to reach it. */
export class Target {
  private readonly agent: Agent;
  private readonly closers: (() => unknown)[] = [];

  private constructor(
    private readonly node: MemoryNode,
    private readonly tls: TestCertificate | null,
  ) {
    this.agent = tls === null ? new Agent({ keepAlive: true }) : new TlsAgent({ keepAlive: true, ca: tls.ca });
  }

  static async start(
    tls: TestCertificate | null,
    settings: Readonly<Record<string, string | number>>,
  ): Promise<Target> {
    const node = await startMemoryNode({
      LATCHKEY_ENCRYPTION_KEYS: `k1:${Buffer.alloc(32, 1).toString('base64')}`,
      ...(tls === null ? {} : tlsVariables('CLIENT', tls)),
      ...Object.fromEntries(Object.entries(settings).map(([name, value]) => [name, String(value)])),
    });
    return new Target(node, tls);
  }

  /** `line` is a method and a path. */
  async open(...[line, body, headers]: HttpRequest): Promise<IncomingMessage> {
    const [method, path = ''] = line.split(' ');
    const request = (this.tls === null ? httpRequest : httpsRequest)(this.node.url + encodeURI(path), {
      method,
      agent: this.agent,
      headers: { authorization: `Bearer ${TOKEN}`, ...headers },
    });
    const [response] = await once(request.end(body instanceof Buffer ? body : JSON.stringify(body)), 'response');
    return response;
  }

  async http(...request: HttpRequest): Promise<HttpResponse> {
    const response = await this.open(...request);
    return { status: response.statusCode ?? 0, body: JSON.parse((await text(response)) || '{}') };
  }

  /** @param isBare without the TLS handshake */
  async raw(isBare = false): Promise<TcpSocket> {
    const address = { host: '127.0.0.1', port: Number(new URL(this.node.url).port) };
    const tls = isBare ? null : this.tls;
    const socket = tls === null ? connectTcp(address) : connectTls({ ...address, ca: tls.ca });
    this.closers.push(() => socket.destroy());
    await once(socket, tls === null ? 'connect' : 'secureConnect');
    return socket.on('error', () => undefined);
  }

  socketIo(transport: (typeof TRANSPORTS)[number]): Promise<Socket> {
    const options = { auth: { token: TOKEN }, reconnection: false, forceNew: true };
    const socket = io(this.node.url, {
      ...options,
      transports: [transport === 'polling' ? LinearPolling : NodeWebSocket],
      ...this.trust,
    });
    this.closers.push(() => socket.close());
    return new Promise((resolve, reject) =>
      socket.once('connect', () => resolve(socket)).once('connect_error', reject),
    );
  }

  async wire(auth?: object): Promise<TestClient> {
    const headers = { authorization: `Bearer ${TOKEN}` };
    const client = await TestClient.open(this.node.url, auth, undefined, headers, this.tls?.ca);
    this.closers.push(() => client.close());
    return client;
  }

  async sdk(options: Partial<ConnectOptions> = {}): Promise<Latchkey> {
    const client = await connect({
      endpoints: [this.node.url],
      token: TOKEN,
      requestTimeoutMs: PATIENT.timeout,
      sessionTtlMs: 3_600_000,
      ...(this.tls === null ? {} : { tls: this.trust }),
      ...options,
    });
    this.closers.push(() => client.close());
    return client;
  }

  cli(tokenFile: string, args: readonly string[], input?: string): Promise<Ended> {
    const flags = ['--json', '--token-file', tokenFile, ...(this.tls === null ? [] : ['--ca', this.tls.caFile])];
    return runCli([this.node.url], [...flags, '--timeout', '60s', ...args], undefined, input);
  }

  /** Changes with any write, also of leases, schemas, roles and tokens. */
  async fingerprint(): Promise<unknown> {
    const paths = ['status', 'leases', 'audit?limit=1'];
    const [status, leases, audit] = await Promise.all(paths.map((path) => this.http(`GET /v1/${path}`)));
    return [status?.body['revision'], leases, audit];
  }

  async closeClients(): Promise<void> {
    await Promise.all(this.closers.splice(0).map((close) => close()));
    this.agent.destroy();
  }

  async stop(): Promise<void> {
    await this.closeClients();
    await this.node.stop();
  }

  private get trust(): { readonly ca?: string } {
    return this.tls === null ? {} : { ca: this.tls.ca };
  }
}
