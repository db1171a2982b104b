import type { ErrorBody, OperationName, ClientRequest, Grant, ResultOf } from '@latchkey/contracts';
import { nodeId } from '@latchkey/raft';
import { CLUSTER_IDENTITY, encodeCommandBatch, key, type Command, type StateReader } from '@latchkey/state-machine';
import { VirtualClock } from '../../../../test/support/virtual-clock.js';
import { PeerNetwork } from '../../../testing/src/peer-network.js';
import { TestNode } from '../../../testing/src/test-node.js';
import { ANONYMOUS, principalOf, type Principal } from '../auth/principal.js';
import type { NodeService } from '../assembly/create-node-service.js';
import type { NodeOptions } from '../options/node-options.js';
import type { AnswerSink } from '../requests/request-executor.js';
import type { RequestOrigin } from '../requests/request-origin.js';
import { WireError } from '../wire/wire-error.js';

export const ADMIN_TOKEN = 'the-bootstrap-token-of-this-node';
export const ADMIN = principalOf({ token: ADMIN_TOKEN });

/** A request with the `id` of an earlier one of its session is a retry. */
type Caller = { readonly principal?: Principal; readonly origin?: RequestOrigin; readonly id?: number };

/** A whole node service without peers, in virtual time. It starts within milliseconds and needs no cleanup. */
export class LoneNode {
  readonly clock = new VirtualClock();
  private readonly pending = new Map<number, (answer: unknown) => void>();
  private lastId = 0;
  /** All calls come over one connection. */
  private readonly sink: AnswerSink = {
    succeed: (id, result) => this.pending.get(id)?.(result),
    fail: (id, error) => this.pending.get(id)?.(Promise.reject(new WireError(error))),
    waits: () => undefined,
  };
  private readonly node = new TestNode(nodeId('n1'), {
    members: [nodeId('n1')],
    clock: this.clock,
    network: new PeerNetwork(this.clock),
    random: () => 0,
  });

  get service(): NodeService {
    if (this.node.service === null) throw new Error('the node has not started');
    return this.node.service;
  }

  get reader(): StateReader {
    return this.service.node.state.reader;
  }

  /** Starts or restarts it. */
  async start(options: Partial<NodeOptions> = {}): Promise<this> {
    this.node.crash();
    await this.settle(this.node.start(options));
    await this.clock.advance(2_000);
    return this;
  }

  /** Lets time pass until the promise has settled. */
  async settle<Result>(promise: Promise<Result>): Promise<Result> {
    let isSettled = false;
    void Promise.allSettled([promise]).then(() => (isSettled = true));
    await this.clock.until(() => isSettled);
    return promise;
  }

  /** Unlike `call`, it lets no time pass. @throws WireError */
  send<Name extends OperationName>(
    request: ClientRequest<Name> & { readonly op: Name },
    {
      principal = this.service.access.isEnabled ? ADMIN : ANONYMOUS,
      origin = { type: 'none' },
      id = (this.lastId += 1),
    }: Caller = {},
  ): Promise<ResultOf<Name>> {
    return new Promise((resolve) => {
      this.pending.set(id, (answer) => resolve(answer as ResultOf<Name>));
      this.service.executor.execute([{ id, request: request as ClientRequest }], origin, this.sink, principal);
    });
  }

  /** @throws WireError */
  call<Name extends OperationName>(
    request: ClientRequest<Name> & { readonly op: Name },
    caller?: Caller,
  ): Promise<ResultOf<Name>> {
    return this.settle(this.send<Name>(request, caller));
  }

  /** One log entry, which skips the node's own checks. It lets no time pass. */
  async propose(...commands: Command[]): Promise<void> {
    const { node, access } = this.service;
    const origin = access.originOf(access.isEnabled ? { credential: CLUSTER_IDENTITY } : ANONYMOUS);
    await node.replica.propose(encodeCommandBatch({ origin, commands }, node.clusterVersion.current));
  }

  /** A new token whose identity and role are both `name`. */
  async issue(name: string, grants: readonly Grant[], ttlMs?: number): Promise<Principal> {
    const { auth } = this.service;
    await this.settle(auth.setRole(ADMIN, name, grants));
    return principalOf(await this.settle(auth.createToken(ADMIN, { identity: name, roles: [name], ttlMs })));
  }

  /** @param path `<namespace>/<name>` */
  setting(path: string): string | undefined {
    const record = this.reader.get(key(`config/${path}`));
    return record === null ? undefined : Buffer.from(record.value).toString();
  }
}

/** The error that a call fails with, or null. */
export const errorOf = (call: Promise<unknown>): Promise<ErrorBody | null> =>
  call.then(
    () => null,
    (error: unknown) => (error instanceof WireError ? error.body : Promise.reject(error)),
  );
