import { SubscribeMessage } from '@nestjs/websockets';
import type { ResultOf } from '@latchkey/contracts';
import { Unthrottled } from '../../admission/auth.guard.js';
import { JsonGateway, Payload, Session } from '../../transport/socket-io/decorators.js';
import type { SocketSession } from '../../transport/socket-io/session/socket-session.js';
import { GrantLeaseMessage, KeepAliveMessage, LeaseMessage, RevokeLeaseMessage } from './leases.dto.js';

@JsonGateway()
export class LeasesGateway {
  @SubscribeMessage('lease:grant')
  grant(
    @Session() { requests }: SocketSession,
    @Payload() { ttlMs, id, idempotencyKey }: GrantLeaseMessage,
  ): Promise<ResultOf<'leaseGrant'>> {
    return requests.execute('leaseGrant', { ttlMs, id }, { idempotencyKey });
  }

  @SubscribeMessage('lease:keepalive')
  @Unthrottled()
  keepAlive(
    @Session() { requests }: SocketSession,
    @Payload() { id, holding }: KeepAliveMessage,
  ): Promise<ResultOf<'leaseKeepAlive'>> {
    return requests.execute('leaseKeepAlive', { id, holding: holding ?? undefined });
  }

  @SubscribeMessage('lease:get')
  get(@Session() { requests }: SocketSession, @Payload() { id }: LeaseMessage): Promise<ResultOf<'leaseInfo'>> {
    return requests.execute('leaseInfo', { id });
  }

  @SubscribeMessage('lease:revoke')
  @Unthrottled()
  revoke(
    @Session() { requests }: SocketSession,
    @Payload() { id, idempotencyKey }: RevokeLeaseMessage,
  ): Promise<ResultOf<'leaseRevoke'>> {
    return requests.execute('leaseRevoke', { id }, { idempotencyKey });
  }
}
