import { WireError } from '@latchkey/node-service';
import { eachInSteps, eventLoopScheduler, mapInSteps } from '@latchkey/scheduler';
import { isSecretValue } from '@latchkey/state-machine';
import { configPrefix, type Revealable } from './config-key.js';
import type { ApiRequests } from '../../../api/requests/api-requests.js';

/** The node's limit for one request. */
const SECRETS_PER_REQUEST = 1_000;

export type Executor = Pick<ApiRequests, 'execute'>;
type Stored = { readonly key: string; readonly value: Uint8Array };

/**
 * Has the node decrypt the secrets among `records`, which may be of several namespaces. Pass the result to `configEntry` or `settingValue`.
 * @param arePast a past version may outlive its key; it then gets a `revealError` and fails nothing
 * @throws WireError
 */
export async function revealRecords<Item extends Stored | null>(
  requests: Executor,
  records: readonly Item[],
  arePast: boolean = false,
): Promise<readonly Item[]> {
  const byNamespace = new Map<string, Stored[]>();
  await eventLoopScheduler.share(
    eachInSteps(records, (record) => {
      if (record === null || !isSecretValue(record.value)) return;
      const namespace = record.key.split('/', 2)[1] ?? '';
      if (byNamespace.get(namespace)?.push(record) === undefined) byNamespace.set(namespace, [record]);
    }),
  );
  if (byNamespace.size === 0) return records;
  const results = new Map<Stored | null, Partial<Revealable>>();
  for (const [namespace, secrets] of byNamespace) {
    const prefix = configPrefix(namespace);
    for (let start = 0; start < secrets.length; start += SECRETS_PER_REQUEST) {
      const batch = secrets.slice(start, start + SECRETS_PER_REQUEST);
      const response = await requests.execute('configReveal', {
        namespace,
        secrets: batch.map(({ key, value }) => ({ key: key.slice(prefix.length), value })),
      });
      for (const [index, result] of response.secrets.entries()) {
        if ('error' in result && !arePast) throw new WireError(result.error);
        results.set(
          batch[index] ?? null,
          'error' in result ? { revealError: result.error.message } : { revealed: result.value },
        );
      }
    }
  }
  return eventLoopScheduler.share(
    mapInSteps(records, (record) => (results.has(record) ? { ...record, ...results.get(record) } : record)),
  );
}

/** `revealRecords` if the query asks for it. */
export const revealIfAsked = async <Item extends Stored | null>(
  requests: Executor,
  { reveal }: { readonly reveal?: string | undefined },
  records: readonly Item[],
  arePast: boolean = false,
): Promise<readonly Item[]> => (reveal === 'true' ? revealRecords(requests, records, arePast) : records);
