import { Inject, Injectable } from '@nestjs/common';
import { ClusterNode, WatchHub, WatchOpener } from '@latchkey/node-service';
import { SocketErrorFilter } from '../../transport/socket-io/socket-error.filter.js';
import type { SocketSession } from '../../transport/socket-io/session/socket-session.js';
import { SocketWatches, type OpenedWatch } from '../../transport/socket-io/session/socket-watches.js';
import { configPrefix } from './values/config-key.js';
import type { WatchSettingsMessage } from './config.dto.js';
import { SettingFeed, type FeedParts } from './setting-feed.js';

/** Opens watches of settings, and decides whether a client can resume where it left off. */
@Injectable()
export class SettingWatches {
  private readonly parts: FeedParts;

  constructor(
    @Inject(WatchOpener) private readonly opener: WatchOpener,
    @Inject(SocketWatches) watches: SocketWatches,
    @Inject(WatchHub) hub: WatchHub,
    @Inject(ClusterNode) node: ClusterNode,
    @Inject(SocketErrorFilter) errors: SocketErrorFilter,
  ) {
    this.parts = {
      watches,
      reader: node.state.reader,
      onWritable: () => hub.writable(),
      bodyOf: (error) => errors.bodyOf(error),
    };
  }

  /** @throws WireError */
  open(session: SocketSession, message: WatchSettingsMessage): Promise<OpenedWatch> {
    const { fromRevision, historyId, snapshot = false } = message;
    const prefix = configPrefix(message.namespace) + (message.prefix ?? '');
    return this.parts.watches.open(session, message.watchId ?? prefix, async (watch) => {
      // Validates the range, and refuses on a node without a leader, whose silence would look like "no changes".
      await session.requests.execute('range', { range: { prefix }, limit: 1, keysOnly: true });
      const feed = new SettingFeed(this.parts, watch, message);
      if (!(await this.opener.continues({ revision: (fromRevision ?? 1) - 1, historyId })))
        return feed.reset('historyChanged');
      return snapshot && fromRevision === undefined ? feed.reset('snapshot') : feed.follow(fromRevision);
    });
  }
}
