// Imported as a namespace: with an old version, a missing named import would fail before any check could give the cause.
import * as api from '@opentelemetry/api';

/** @throws Error for an API that is too old. The peer range is wider, so that it does not keep the SDK from installing. */
export function checkApiVersion(): void {
  if (typeof api.trace.wrapSpanContext?.(api.INVALID_SPAN_CONTEXT).addLink !== 'function')
    throw new Error('@latchkey/sdk/otel needs @opentelemetry/api 1.9 or later; run npm install @opentelemetry/api@1');
}

export const { context, isSpanContextValid, metrics, SpanStatusCode, trace } = api;
