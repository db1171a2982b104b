import type { INestApplication } from '@nestjs/common';
import { ROUTE_ARGS_METADATA } from '@nestjs/common/constants.js';
import { RouteParamtypes } from '@nestjs/common/enums/route-paramtypes.enum.js';
import { ModulesContainer } from '@nestjs/core';
import { ApiHeader } from '@nestjs/swagger';

/** What a route asks for that takes all headers: it writes, and may do so on a condition. */
const OF_CONDITIONAL_WRITES = ['if-match', 'if-none-match', 'idempotency-key'];

const DESCRIPTIONS: Readonly<Record<string, string>> = {
  'if-match':
    'Only if the key has this modRevision, or the lock this fencing token. *: if it exists. 0: if it does not.',
  'if-none-match': '*: only if the key does not exist. With entity tags: only if none of them matches.',
  'idempotency-key': 'Takes effect once, however often it is sent with this key and to whichever node.',
  'last-event-id': 'Resumes after this revision. Overrides fromRevision.',
};

/** Tells the documentation about the headers that routes ask for. By itself it knows no parameter that may be absent. */
export function describeHeaders(app: INestApplication): void {
  for (const { controllers } of app.get(ModulesContainer).values()) {
    for (const { metatype } of controllers.values()) {
      if (typeof metatype === 'function') describeRoutes(metatype);
    }
  }
}

function describeRoutes(controller: { readonly prototype?: unknown }): void {
  // The prototype of a class is an object; its declared type is `any`.
  const prototype = controller.prototype as object;
  for (const [name, descriptor] of Object.entries(Object.getOwnPropertyDescriptors(prototype))) {
    for (const header of headersOf(controller, name)) {
      ApiHeader({ name: header, description: DESCRIPTIONS[header] ?? '', required: false })(
        prototype,
        name,
        descriptor,
      );
    }
  }
}

/** Nest keeps the parameters of a route by their kind and place: `6:2`. */
function headersOf(controller: object, method: string): string[] {
  const parameters: unknown = Reflect.getMetadata(ROUTE_ARGS_METADATA, controller, method);
  return Object.entries((parameters ?? {}) as Readonly<Record<string, { readonly data?: string }>>)
    .filter(([place]) => place.startsWith(`${RouteParamtypes.HEADERS}:`))
    .flatMap(([, { data }]) => data ?? OF_CONDITIONAL_WRITES);
}
