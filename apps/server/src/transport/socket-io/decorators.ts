import { applyDecorators, createParamDecorator, UseFilters, UseGuards, UseInterceptors } from '@nestjs/common';
import { MessageBody, WebSocketGateway } from '@nestjs/websockets';
import { DtoPipe } from '../../api/input/dto.pipe.js';
import { AcknowledgementInterceptor } from './acknowledgement.interceptor.js';
import { IdentityLimitsGuard } from './identity-limits.guard.js';
import { PayloadPipe } from './payload.pipe.js';
import { SERVER_OPTIONS } from './server-options.js';
import { SocketErrorFilter } from './socket-error.filter.js';
import { sessionOf } from './session/socket-session.js';

/** A gateway of the JSON API, with its limits and acknowledgements. */
export const JsonGateway = (): ClassDecorator =>
  applyDecorators(
    WebSocketGateway(SERVER_OPTIONS),
    UseFilters(SocketErrorFilter),
    UseGuards(IdentityLimitsGuard),
    UseInterceptors(AcknowledgementInterceptor),
  );

/** The event's payload, validated against the parameter's DTO class. */
export const Payload = (): ParameterDecorator => MessageBody(PayloadPipe, DtoPipe);

/** The `SocketSession` of the client that sent the event. */
export const Session = createParamDecorator((_data: unknown, context) => sessionOf(context));
