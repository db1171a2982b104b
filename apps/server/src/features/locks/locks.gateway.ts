import { SubscribeMessage } from '@nestjs/websockets';
import type { ResultOf } from '@latchkey/contracts';
import { Unthrottled } from '../../admission/auth.guard.js';
import { JsonGateway, Payload, Session } from '../../transport/socket-io/decorators.js';
import type { SocketSession } from '../../transport/socket-io/session/socket-session.js';
import { acquireRequest } from './acquire-request.js';
import { AcquireMessage, NameMessage, ReleaseMessage } from './locks.dto.js';

const SPACE = 'locks';

@JsonGateway()
export class LocksGateway {
  @SubscribeMessage('lock:acquire')
  acquire(@Session() session: SocketSession, @Payload() message: AcquireMessage): Promise<ResultOf<'acquire'>> {
    return session.acquire(acquireRequest(message.name, message), message.idempotencyKey);
  }

  @SubscribeMessage('lock:release')
  @Unthrottled()
  release(
    @Session() { requests }: SocketSession,
    @Payload() { name, lease, caller, idempotencyKey }: ReleaseMessage,
  ): Promise<ResultOf<'release'>> {
    return requests.execute('release', { space: SPACE, name, lease, caller: caller ?? undefined }, { idempotencyKey });
  }

  @SubscribeMessage('lock:get')
  get(@Session() { requests }: SocketSession, @Payload() { name }: NameMessage): Promise<ResultOf<'lockInspect'>> {
    return requests.execute('lockInspect', { space: SPACE, name });
  }
}
