import { Module } from '@nestjs/common';
import { ClusterNode } from '@latchkey/node-service';
import type { Clock } from '@latchkey/replica';
import { WaitingAcquires } from '../locks/waiting-acquires.js';
import { CLOCK } from '../node/tokens.js';
import { SETTINGS, type NodeSettings } from '../settings/settings.js';
import { ApiRequests } from './api-requests.js';
import { OpenStreams } from './http/open-streams.js';
import { UnreadAnswers } from './http/unread-answers.js';
import { WatchStreams } from './http/watch-streams.js';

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
