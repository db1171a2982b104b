import { connect } from '@latchkey/sdk';
import { latchkeyHttpClient } from './http-clients.js';
import { LatchkeyClient } from './latchkey-client.js';
import { connectOneOfMany, connectReplica } from './latchkey-crowd.js';
import { openLatchkeySession } from './latchkey-session.js';
import type { Client, Cluster, KeyValueClient, Member, Purpose, Session } from './system.js';

export type RunningNode = Member & { readonly clientUrl: string };

/** A million keys exceed the default quota. */
export const NO_QUOTA = { LATCHKEY_QUOTA_BYTES: '0' };

/** How clients reach Latchkey, however its processes are run. */
export abstract class LatchkeyCluster implements Cluster {
  abstract members(): readonly RunningNode[];
  abstract settledLeader(): Promise<RunningNode>;
  abstract revive(): Promise<void>;
  abstract halt(): Promise<void>;

  async start(): Promise<void> {
    await this.revive();
    await this.settledLeader();
  }

  async connect(purpose: Purpose, member?: RunningNode): Promise<Client> {
    const endpoints = (member === undefined ? this.members() : [member]).map(({ clientUrl }) => clientUrl);
    if (purpose === 'crowd') return new LatchkeyClient(await connectOneOfMany(endpoints));
    if (purpose === 'replica') return new LatchkeyClient(await connectReplica(endpoints));
    if (purpose === 'failover') return new LatchkeyClient(await connect({ endpoints }));
    return new LatchkeyClient(await connect({ endpoints: [(await this.settledLeader()).clientUrl] }));
  }

  connectHttp({ clientUrl }: RunningNode): KeyValueClient {
    return latchkeyHttpClient(clientUrl);
  }

  openSession({ clientUrl }: RunningNode, ttlMs: number): Promise<Session> {
    return openLatchkeySession(clientUrl, ttlMs);
  }

  stop(): Promise<void> {
    return this.halt();
  }
}
