import { OPERATIONS, type ClientRequest } from '@latchkey/contracts';
import type { RequestPort } from '../requests/request-port.js';
import { CONFIG_WRITE } from './channels.js';
import type { ConfigWriteEvent } from './events.js';

/** Captures the namespace and the key. */
const SETTING_KEY = /^config\/([^/]+)\/(.+)$/s;

/** The port of the configuration clients. It publishes their writes, so that no method can forget to. */
export function observeConfigWrites(requests: RequestPort): RequestPort {
  return {
    requestTimeoutMs: requests.requestTimeoutMs,
    submit: (request, options) => requests.submit(request, options),
    call: (request, options) => {
      const event = CONFIG_WRITE.hasSubscribers ? eventOf(request) : null;
      if (event === null) return requests.call(request, options);
      CONFIG_WRITE.start(event);
      const result = requests.call(request, options);
      void result
        .then(
          (written: object) => void ('revision' in written && (event.revision = Number(written.revision))),
          (error: unknown) => void (event.error = error),
        )
        .then(() => CONFIG_WRITE.end(event));
      return result;
    },
  };
}

function eventOf(request: ClientRequest): ConfigWriteEvent | null {
  if (OPERATIONS[request.op].kind !== 'sessionWrite') return null;
  if (request.op === 'put') return eventOfKey('set', request.key);
  if (request.op === 'delete') return 'key' in request.range ? eventOfKey('delete', request.range.key) : null;
  if (!('namespace' in request) || request.namespace === undefined) return null;
  if (request.op === 'configApply' && request.dryRun === true) return null;
  const { namespace } = request;
  const op =
    request.op !== 'configApply' ? request.op : request.rollout === undefined ? 'configChange' : 'rolloutStart';
  // `set` and `delete` are sent as a change if they have a note or a lock condition.
  const [write, ...others] =
    op === 'configChange' && 'changes' in request ? request.changes : request.op === 'configSet' ? [request] : [];
  if (write !== undefined && others.length === 0)
    return { namespace, operation: write.value === null ? 'delete' : 'set', key: write.key };
  const operation = op.replace(/^config(.)/, (_, first: string) => first.toLowerCase());
  return { namespace, operation, key: 'key' in request ? request.key : undefined };
}

function eventOfKey(operation: string, fullKey: string): ConfigWriteEvent | null {
  const [, namespace, key] = SETTING_KEY.exec(fullKey) ?? [];
  return namespace === undefined ? null : { namespace, operation, key };
}
