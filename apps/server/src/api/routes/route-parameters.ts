import { Body, Query, Res, type ExecutionContext, type PipeTransform } from '@nestjs/common';
import type { FastifyRequest } from 'fastify';
import { DtoPipe } from '../input/dto.pipe.js';

type ParameterKind = 'body' | 'query' | 'reply';

const NONE: ReadonlySet<ParameterKind> = new Set();
const kindsByHandler = new WeakMap<object, ReadonlySet<ParameterKind>>();

/** The body, validated against the parameter's DTO class. `pipes` run first. */
export const JsonBody = (...pipes: PipeTransform[]): ParameterDecorator => recorded('body', Body(...pipes, DtoPipe));

/** The query, validated against the parameter's DTO class. */
export const QueryFields = (): ParameterDecorator => recorded('query', Query(DtoPipe));

/** The `FastifyReply` of a handler that writes the response itself, to `raw`. */
export const StreamedReply = (): ParameterDecorator => recorded('reply', Res());

/** Which of the decorators above the route's handler has. */
export const parametersOf = (context: ExecutionContext): ReadonlySet<ParameterKind> =>
  kindsByHandler.get(context.getHandler()) ?? NONE;

export const isRead = ({ method }: FastifyRequest): boolean => method === 'GET' || method === 'HEAD';

/** Guards need to know what a route takes, and Nest has no public way to ask. */
function recorded(kind: ParameterKind, decorate: ParameterDecorator): ParameterDecorator {
  return (target, method = '', index) => {
    const handler: object = Reflect.get(target, method);
    kindsByHandler.set(handler, new Set(kindsByHandler.get(handler)).add(kind));
    decorate(target, method, index);
  };
}
