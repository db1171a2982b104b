import { Inject, Injectable } from '@nestjs/common';
import { MAX_WATCHES_PER_CONNECTION, type WatchRequest } from '@latchkey/contracts';
import { WatchOpener, WireError, wireError, type Watch, type WatchSink } from '@latchkey/node-service';
import { OpenStreams } from '../../../api/streams/open-streams.js';
import type { SocketSession } from './socket-session.js';
import { SocketWatch } from './socket-watch.js';

const NO_ID = 0;

export type OpenedWatch = { readonly watchId: string };

/** Connects the watches of sockets to the node service, within the limits of the connection and the node. */
@Injectable()
export class SocketWatches {
  private readonly subscriptions = new WeakMap<SocketWatch, Watch>();

  constructor(
    @Inject(WatchOpener) private readonly opener: WatchOpener,
    @Inject(OpenStreams) private readonly streams: OpenStreams,
  ) {}

  /** Replaces a watch with the same id, so that a repeated request does not double the events. @throws WireError */
  async open(
    session: SocketSession,
    watchId: string,
    start: (watch: SocketWatch) => Promise<void>,
  ): Promise<OpenedWatch> {
    session.checkOpen();
    session.watches.get(watchId)?.close();
    const max = MAX_WATCHES_PER_CONNECTION;
    if (session.watches.size >= max)
      throw wireError('TOO_MANY', `more than ${max} watches on one connection`, { limit: 'watches', max });
    this.streams.checkRoom();
    const watch = new SocketWatch(session, watchId);
    session.watches.set(watchId, watch);
    this.streams.add(watch, watch);
    watch.once('close', () => {
      session.watches.delete(watchId);
      this.unsubscribe(watch);
    });
    try {
      await start(watch);
    } catch (error) {
      watch.close();
      throw error;
    }
    return { watchId };
  }

  /** Resolves once the request is authorized and this node has applied all that was acknowledged. @throws WireError */
  async catchUp(watch: SocketWatch, { range }: WatchRequest): Promise<void> {
    const prepared = await this.opener.prepare({ range }, watch.session.requests.principal);
    if ('error' in prepared) throw new WireError(prepared.error);
  }

  /**
   * @param sendInitial runs once the request is authorized, in the same turn as the subscription, so it may read the state without a gap
   * @throws WireError
   */
  async subscribe(watch: SocketWatch, request: WatchRequest, sink: WatchSink, sendInitial: () => void): Promise<void> {
    const prepared = await this.opener.prepare(request, watch.session.requests.principal);
    if ('error' in prepared) throw new WireError(prepared.error);
    if (watch.isClosed) return;
    sendInitial();
    this.subscriptions.set(watch, prepared.open(NO_ID, sink));
    // Sending may have disconnected a client that does not read.
    if (watch.isClosed) this.unsubscribe(watch);
  }

  private unsubscribe(watch: SocketWatch): void {
    const subscription = this.subscriptions.get(watch);
    if (subscription !== undefined) this.opener.close(subscription);
  }
}
