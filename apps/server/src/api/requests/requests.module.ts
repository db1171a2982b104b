import { Module } from '@nestjs/common';
import { ClusterNode } from '@latchkey/node-service';
import type { Clock } from '@latchkey/replica';
import { WaitingAcquires } from './waiting-acquires.js';
import { CLOCK } from '../../injection-tokens.js';
import { SETTINGS, type NodeSettings } from '../../settings/settings.js';
import { ApiRequests } from './api-requests.js';
import { OpenStreams } from '../streams/open-streams.js';
import { UnreadAnswers } from '../../connections/limits/unread-answers.js';
import { WatchStreams } from '../streams/watch-streams.js';

/** What the controllers and gateways of all features use to reach the node. */
@Module({
  providers: [
    ApiRequests,
    WaitingAcquires,
    WatchStreams,
    { provide: UnreadAnswers, useFactory: () => new UnreadAnswers() },
    {
      provide: OpenStreams,
      inject: [ClusterNode, CLOCK, SETTINGS],
      useFactory: (node: ClusterNode, clock: Clock, settings: NodeSettings) =>
        new OpenStreams({ node, clock, maxStreams: settings.maxEventStreams }),
    },
  ],
  exports: [ApiRequests, OpenStreams, UnreadAnswers, WaitingAcquires, WatchStreams],
})
export class RequestsModule {}
