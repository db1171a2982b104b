import type { ClientRequest, Consistency } from '@latchkey/contracts';
import { CHECKED_LATER, type Rules } from '../options/option-checks.js';
import type { CallOptions, ExactRequest, RequestPort } from './request-port.js';

export type ConsistencyOptions = {
  /** `serializable` reads from one node: it needs no leader, and may be stale. Default: linearizable. */
  readonly consistency?: Consistency | undefined;
};

export const CONSISTENCY_RULES: Rules<ConsistencyOptions> = { consistency: CHECKED_LATER };

/** The `consistency` field of a request, which is left out for the default. */
export const consistencyField = ({ consistency }: ConsistencyOptions): { readonly consistency?: Consistency } =>
  consistency === undefined || consistency === 'linearizable' ? {} : { consistency };

/** A port whose reads of keys have this consistency. */
export function withConsistency(requests: RequestPort, options: ConsistencyOptions): RequestPort {
  const field = consistencyField(options);
  if (field.consistency === undefined) return requests;
  const changed = <Request extends ClientRequest>(request: Request): Request =>
    request.op === 'get' || request.op === 'range' ? { ...request, ...field } : request;
  return {
    requestTimeoutMs: requests.requestTimeoutMs,
    call: <Request extends ClientRequest>(request: ExactRequest<Request>, callOptions?: CallOptions) =>
      requests.call<Request>(changed(request), callOptions),
    submit: <Request extends ClientRequest>(request: ExactRequest<Request>, callOptions?: CallOptions) =>
      requests.submit<Request>(changed(request), callOptions),
  };
}
