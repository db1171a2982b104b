import { createParamDecorator, Headers, Inject, Injectable, Param, type PipeTransform } from '@nestjs/common';
import { ApiHeader, ApiParam } from '@nestjs/swagger';
import type { FastifyRequest } from 'fastify';
import type { Principal } from '@latchkey/node-service';
import { Caller } from '../../admission/auth.guard.js';
import { ApiRequests } from '../requests/api-requests.js';
import type { WriteOptions } from '../input/write-options.js';
import { preconditionOf } from './entity-tags.js';
import { ConditionalWrite } from './preconditions.guard.js';

@Injectable()
class CallerRequestsPipe implements PipeTransform<Principal, ApiRequests> {
  constructor(@Inject(ApiRequests) private readonly requests: ApiRequests) {}

  transform(principal: Principal): ApiRequests {
    return this.requests.as(principal);
  }
}

/** `ApiRequests` on behalf of the request's caller. */
export const Requests = (): ParameterDecorator => Caller(CallerRequestsPipe);

/** A parameter that also decorates its route, so that the OpenAPI document lists exactly what the handler reads. */
function described(parameter: ParameterDecorator, ...ofRoute: readonly MethodDecorator[]): ParameterDecorator {
  return (target, method = '', index) => {
    parameter(target, method, index);
    for (const decorate of ofRoute) decorate(target, method, Object.getOwnPropertyDescriptor(target, method) ?? {});
  };
}

export const PathParam = (name: string, description: string): ParameterDecorator =>
  described(Param(name), ApiParam({ name, description }));

export const NamespaceParam = (): ParameterDecorator => PathParam('namespace', 'Any text without a slash.');
export const KeyParam = (): ParameterDecorator => PathParam('key', 'Percent-encoded. May contain slashes.');
export const NameParam = (): ParameterDecorator => PathParam('name', 'Percent-encoded.');
export const IdParam = (): ParameterDecorator => PathParam('id', 'As returned when it was created or listed.');

const header = (name: string, description: string): MethodDecorator =>
  ApiHeader({ name, description, required: false });

const IDEMPOTENCY_KEY = header(
  'idempotency-key',
  'Takes effect once, however often it is sent with this key and to whichever node.',
);

export const IdempotencyKey = (): ParameterDecorator => described(Headers('idempotency-key'), IDEMPOTENCY_KEY);

export const LastEventId = (): ParameterDecorator =>
  described(Headers('last-event-id'), header('last-event-id', 'Resumes after this revision. Overrides fromRevision.'));

const WriteHeaders = createParamDecorator((_data: unknown, context): WriteOptions => {
  const { headers } = context.switchToHttp().getRequest<FastifyRequest>().raw;
  return { precondition: preconditionOf(headers), idempotencyKey: headers['idempotency-key']?.toString() };
});

/** The `WriteOptions` of a write that evaluates `If-Match` and `If-None-Match`. Every other write refuses these headers. */
export const WriteConditions = (): ParameterDecorator =>
  described(
    WriteHeaders(),
    ConditionalWrite(),
    header(
      'if-match',
      'Only if the key has this modRevision, or the lock this fencing token. *: if it exists. 0: if it does not.',
    ),
    header('if-none-match', '*: only if the key does not exist. With entity tags: only if none of them matches.'),
    IDEMPOTENCY_KEY,
  );
