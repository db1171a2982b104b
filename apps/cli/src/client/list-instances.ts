import type { ListedInstance, ResultOf } from '@latchkey/contracts';
import { requestJson, type HttpOptions } from './http-client.js';
import { ServiceError } from './service-error.js';

/** Over HTTP, because an SDK client would list itself. */
export async function listInstances(options: HttpOptions): Promise<ListedInstance[]> {
  const instances: ListedInstance[] = [];
  for (;;) {
    const after = instances.at(-1)?.lease;
    const path = `/v1/instances${after === undefined ? '' : `?after=${encodeURIComponent(after)}`}`;
    // The wire contract of instanceList.
    const page = (await requestJson(options, { method: 'GET', path }).catch(blameOldNode)) as ResultOf<'instanceList'>;
    instances.push(...page.instances);
    if (!page.more) return instances;
  }
}

function blameOldNode(error: unknown): never {
  if (!(error instanceof ServiceError) || error.code !== 'NOT_FOUND') throw error;
  const message = 'listing instances needs Latchkey 0.3 on every node';
  throw new ServiceError({ code: 'UPGRADE_REQUIRED', message, retry: 'never', details: {} });
}
