import type { Span } from '@opentelemetry/api';
import { SpanStatusCode } from './peer.js';

export const SCOPE = '@latchkey/sdk';

/**
 * Names an error by its code, not its class: `latchkey/sdk` and `@latchkey/sdk` publish on the same channels, each with
 * its own classes.
 */
export function errorType(error: unknown): string {
  const { code, name }: { readonly code?: unknown; readonly name?: unknown } = Object(error);
  return typeof code === 'string' ? code : typeof name === 'string' ? name : '_OTHER';
}

/** Only the type of an error is recorded. Its message may quote a setting's value or a lock's owner. */
export function endSpan(span: Span, outcome: { readonly error?: unknown }, endMs?: number): void {
  if ('error' in outcome) {
    const type = errorType(outcome.error);
    span.setAttribute('error.type', type).setStatus({ code: SpanStatusCode.ERROR, message: type });
  }
  span.end(endMs);
}
