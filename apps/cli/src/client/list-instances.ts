import type { ListedInstance, ResultOf } from '@latchkey/contracts';
import { requestJson, type HttpOptions } from './http-client.js';

/** Over HTTP, because an SDK client would list itself. */
export async function listInstances(options: HttpOptions): Promise<ListedInstance[]> {
  const instances: ListedInstance[] = [];
  for (;;) {
    const after = instances.at(-1)?.lease;
    const path = `/v1/instances${after === undefined ? '' : `?after=${encodeURIComponent(after)}`}`;
    // The wire contract of instanceList.
    const page = (await requestJson(options, { method: 'GET', path })) as ResultOf<'instanceList'>;
    instances.push(...page.instances);
    if (!page.more) return instances;
  }
}
