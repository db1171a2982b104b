import { fetchWithCredentials } from '../../../apps/cli/src/client/fetch-with-credentials.js';
import { waitFor } from '../wait-for.js';

const REQUEST_LIMIT_MS = 10_000;

export type NodeStatus = {
  readonly nodeId: string;
  readonly role: string;
  readonly phase: string;
  readonly term: number;
  readonly leaderId: string | null;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  readonly firstLogIndex: number;
  readonly lastLogIndex: number;
  readonly checkpointIndex: number;
  readonly clusterVersion: number;
  readonly revision: number;
  readonly stateHash: string;
  readonly storeTrouble: string | null;
  readonly members: readonly { readonly id: string; readonly connected: boolean }[];
};

/** Node processes as their client ports show them, however they were started. */
export abstract class Cluster {
  /** Sent with every request of this class. */
  token: string | undefined;
  tls: { readonly ca: string } | undefined;
  /** Generous: on a busy machine, starting three processes takes much of it. */
  protected waitLimitMs = 60_000;

  abstract get ids(): readonly string[];

  abstract url(id: string): string;

  /** The nodes that are expected to respond. */
  get runningIds(): readonly string[] {
    return this.ids;
  }

  get endpoints(): readonly string[] {
    return this.ids.map((id) => this.url(id));
  }

  /** A GET, or a POST of `body`. @throws Error unless the request succeeds */
  async call<Result>(id: string, path: string, body?: object): Promise<Result> {
    const post = body === undefined ? {} : { method: 'POST', body: JSON.stringify(body) };
    const options = { ...post, signal: AbortSignal.timeout(REQUEST_LIMIT_MS) };
    const { token, tls } = this;
    const credentials = { ...(token === undefined ? {} : { token }), ...(tls === undefined ? {} : { tls }) };
    const response = await fetchWithCredentials(this.url(id) + path, credentials, options);
    if (!response.ok) throw new Error(`${path} of ${id}: ${response.status} ${await response.text()}`);
    return (await response.json()) as Result;
  }

  status(id: string): Promise<NodeStatus> {
    return this.call(id, '/v1/status');
  }

  statuses(ids = this.runningIds): Promise<readonly NodeStatus[]> {
    return Promise.all(ids.map((id) => this.status(id)));
  }

  /** Waits until the node knows a leader and has applied what was acknowledged before. */
  async ready(id: string): Promise<void> {
    await this.until(`${id} to be ready`, () => this.call(id, '/readyz'));
  }

  async allReady(): Promise<void> {
    await Promise.all(this.runningIds.map((id) => this.ready(id)));
  }

  /** The leader that every running node (or every one of `among`) follows in the same term. */
  leader(among?: readonly string[]): Promise<string> {
    return this.until('a leader', async () => {
      const statuses = await this.statuses(among);
      const leader = statuses.find(({ role }) => role === 'leader');
      const isAgreed = statuses.every(({ leaderId, term }) => leaderId === leader?.nodeId && term === leader.term);
      return isAgreed ? leader?.nodeId : null;
    });
  }

  async follower(): Promise<string> {
    const leader = await this.leader();
    const follower = this.runningIds.find((id) => id !== leader);
    if (follower === undefined) throw new Error('no follower is running');
    return follower;
  }

  /** Waits until all running nodes have applied the same entries. */
  settled(): Promise<readonly NodeStatus[]> {
    return this.until('equal applied indexes', async () => {
      const statuses = await this.statuses();
      return statuses.every(({ appliedIndex }) => appliedIndex === statuses[0]?.appliedIndex) ? statuses : null;
    });
  }

  protected until<Value>(what: string, probe: () => Promise<Value | null | undefined>): Promise<Value> {
    return waitFor(what, probe, this.waitLimitMs);
  }
}
