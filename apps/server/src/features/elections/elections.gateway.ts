import { Inject } from '@nestjs/common';
import { SubscribeMessage } from '@nestjs/websockets';
import type { ResultOf } from '@latchkey/contracts';
import type { WatchSink } from '@latchkey/node-service';
import { Unthrottled } from '../../admission/auth.guard.js';
import type { Json } from '../../api/responses/api-schemas.js';
import { NameMessage } from '../locks/locks.dto.js';
import { JsonGateway, Payload, Session } from '../../transport/socket-io/decorators.js';
import type { SocketSession } from '../../transport/socket-io/session/socket-session.js';
import { SocketWatches, type OpenedWatch } from '../../transport/socket-io/session/socket-watches.js';
import { CampaignMessage, ProclaimMessage, ResignMessage, WatchElectionMessage } from './elections.dto.js';
import { ElectionsService } from './elections.service.js';

@JsonGateway()
export class ElectionsGateway {
  constructor(
    @Inject(ElectionsService) private readonly elections: ElectionsService,
    @Inject(SocketWatches) private readonly watches: SocketWatches,
  ) {}

  @SubscribeMessage('election:campaign')
  campaign(@Session() session: SocketSession, @Payload() message: CampaignMessage): Promise<ResultOf<'acquire'>> {
    return this.elections.campaign(message.name, message, (request) =>
      session.acquire(request, message.idempotencyKey),
    );
  }

  @SubscribeMessage('election:proclaim')
  proclaim(@Session() { requests }: SocketSession, @Payload() message: ProclaimMessage): Promise<Json<'Written'>> {
    return this.elections.proclaim(requests, message.name, message, message.idempotencyKey);
  }

  @SubscribeMessage('election:resign')
  @Unthrottled()
  resign(
    @Session() { requests }: SocketSession,
    @Payload() { name, lease, idempotencyKey }: ResignMessage,
  ): Promise<ResultOf<'release'>> {
    return requests.execute('release', { space: 'elections', name, lease }, { idempotencyKey });
  }

  @SubscribeMessage('election:get')
  get(@Session() { requests }: SocketSession, @Payload() { name }: NameMessage): Promise<Json<'Election'>> {
    return this.elections.inspect(requests, name);
  }

  /** Sends the leader at the start and after each change. */
  @SubscribeMessage('election:watch')
  watch(@Session() session: SocketSession, @Payload() { name, watchId }: WatchElectionMessage): Promise<OpenedWatch> {
    const prefix = `elections/${name}/`;
    return this.watches.open(session, watchId ?? prefix, async (watch) => {
      const nextEvent = await this.elections.leaderChanges(session.requests, name);
      const sendLeader = (): void => {
        const event = nextEvent();
        if (event !== null) watch.send('election:leader', event);
      };
      const sink: WatchSink = {
        get isWritable() {
          return session.backlog.isWritable;
        },
        get copiedBytes() {
          return session.backlog.heldBytes;
        },
        deliver: (_subscription, { content }) =>
          content.type === 'ended' ? watch.endWith(content.error) : sendLeader(),
      };
      await this.watches.subscribe(watch, { range: { prefix } }, sink, sendLeader);
    });
  }
}
