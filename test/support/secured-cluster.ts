import { expect, onTestFinished } from 'vitest';
import type { AuditEntry, Grant, IssuedToken } from '@latchkey/contracts';
import { EventStreamReader } from '../../apps/server/src/test-support/event-stream-reader.js';
import { callNode } from '../../apps/server/src/test-support/http-call.js';
import { ServerCluster, type ServerClusterOptions } from './server-cluster.js';
import { waitFor } from './wait-for.js';

export const bearer = (token: string): Record<string, string> => ({ authorization: `Bearer ${token}` });

/** Real node processes with authentication on, and an administrator's calls to them. */
export class SecuredCluster implements AsyncDisposable {
  constructor(
    readonly nodes: ServerCluster,
    readonly adminToken: string,
  ) {}

  static async start(options: ServerClusterOptions = {}): Promise<SecuredCluster> {
    const nodes = await ServerCluster.start({ storage: 'memory', ...options });
    const { body } = await callNode(nodes.url('n1'), 'POST', '/v1/auth/enable');
    return new SecuredCluster(nodes, String(body['token']));
  }

  get url(): string {
    return this.nodes.url('n1');
  }

  async admin<Result>(method: string, path: string, body?: object): Promise<Result> {
    const answer = await callNode(this.url, method, path, body, bearer(this.adminToken));
    expect(answer, `${method} ${path}`).toMatchObject({ status: 200 });
    return answer.body as Result;
  }

  /** With `grants`, the token has a role of them that is named like the identity. Otherwise it is an administrator's. */
  async issue(identity: string, grants?: readonly Grant[], ttlMs?: number): Promise<IssuedToken> {
    if (grants !== undefined) await this.admin('PUT', `/v1/auth/roles/${identity}`, { grants });
    const roles = [grants === undefined ? 'admin' : identity];
    return this.admin('POST', '/v1/auth/tokens', { identity, roles, ttlMs });
  }

  revoke({ id }: Pick<IssuedToken, 'id'>): Promise<unknown> {
    return this.admin('DELETE', `/v1/auth/tokens/${id}`);
  }

  async audit(): Promise<readonly AuditEntry[]> {
    return (await this.admin<{ entries: AuditEntry[] }>('GET', '/v1/audit')).entries;
  }

  /** Closed when the test ends. */
  async stream(path: string, token: string, nodeId = 'n1'): Promise<EventStreamReader> {
    const reader = await EventStreamReader.open(this.nodes.url(nodeId) + path, bearer(token));
    onTestFinished(() => reader.close());
    return reader;
  }

  /** In place of `ServerCluster.leader`, which has no token. */
  async ready(): Promise<void> {
    for (const id of this.nodes.runningIds)
      await waitFor(`${id} to be ready`, async () => (await fetch(`${this.nodes.url(id)}/readyz`)).ok || null, 60_000);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.nodes[Symbol.asyncDispose]();
  }
}
