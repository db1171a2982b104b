import { Inject } from '@nestjs/common';
import { SubscribeMessage } from '@nestjs/websockets';
import type { Json } from '../../api/responses/api-schemas.js';
import { JsonGateway, Payload, Session } from '../../transport/socket-io/decorators.js';
import type { SocketSession } from '../../transport/socket-io/session/socket-session.js';
import type { OpenedWatch } from '../../transport/socket-io/session/socket-watches.js';
import { atRevision } from '../../api/input/write-options.js';
import {
  DeleteSettingMessage,
  GetSettingMessage,
  ListSettingsMessage,
  SetSettingMessage,
  WatchSettingsMessage,
} from './config.dto.js';
import { ConfigService } from './config.service.js';
import { SettingWatches } from './setting-watches.js';

@JsonGateway()
export class ConfigGateway {
  constructor(
    @Inject(ConfigService) private readonly config: ConfigService,
    @Inject(SettingWatches) private readonly watches: SettingWatches,
  ) {}

  @SubscribeMessage('config:get')
  get(@Session() { requests }: SocketSession, @Payload() message: GetSettingMessage): Promise<Json<'Setting'>> {
    return this.config.get(requests, message);
  }

  @SubscribeMessage('config:list')
  list(
    @Session() { requests }: SocketSession,
    @Payload() message: ListSettingsMessage,
  ): Promise<Json<'ListSettingsResponse'>> {
    return this.config.list(requests, message);
  }

  @SubscribeMessage('config:set')
  set(
    @Session() { requests }: SocketSession,
    @Payload() { ifRevision, idempotencyKey, ...change }: SetSettingMessage,
  ): Promise<Json<'Written'>> {
    return this.config.set(requests, change, { precondition: atRevision(ifRevision), idempotencyKey });
  }

  @SubscribeMessage('config:delete')
  delete(
    @Session() { requests }: SocketSession,
    @Payload() { ifRevision, idempotencyKey, ...change }: DeleteSettingMessage,
  ): Promise<Json<'Deleted'>> {
    return this.config.delete(requests, change, { precondition: atRevision(ifRevision), idempotencyKey });
  }

  @SubscribeMessage('config:watch')
  watch(@Session() session: SocketSession, @Payload() message: WatchSettingsMessage): Promise<OpenedWatch> {
    return this.watches.open(session, message);
  }
}
