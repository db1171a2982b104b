// Never run. The type check of `npm run verify` fails if a line marked as an error compiles.
import type { ResultOf } from '@latchkey/contracts';
import type { RequestPipeline } from '../../../apps/sdk/src/requests/request-pipeline.js';
import type { RequestPort } from '../../../apps/sdk/src/requests/request-port.js';
import { ApiRoute } from '../../../apps/server/src/api/routes/api-route.js';
import type { LazyList } from '../../../apps/server/src/json/json-chunks.js';
import type { ApiRequests } from '../../../apps/server/src/api/requests/api-requests.js';

export async function requestsAreExact(requests: ApiRequests): Promise<unknown> {
  const body = { key: 'a', colour: 'blue' };
  await requests.execute('get', { key: 'a', revision: undefined });
  // @ts-expect-error a required field is missing
  await requests.execute('get', {});
  // @ts-expect-error a required field is undefined
  await requests.execute('get', { key: undefined });
  // @ts-expect-error a field has another type
  await requests.execute('get', { key: 'a', revision: '1' });
  // @ts-expect-error an unknown field comes with a spread
  await requests.execute('get', { ...body });
  // @ts-expect-error the operation has no fields
  await requests.execute('leaseList', body);
  // @ts-expect-error the result of another operation
  return (await requests.execute('get', { key: 'a' })).records;
}

export async function sdkRequestsAreExact(port: RequestPort, pipeline: RequestPipeline): Promise<unknown> {
  const options: { readonly revison?: number } = {};
  await port.call({ op: 'get', key: 'a', revision: 1 });
  await port.call({ op: 'lockList', space: 'locks' }).then(({ locks }) => locks);
  // @ts-expect-error an optional field is misspelt
  await port.call({ op: 'get', key: 'a', revison: 1 });
  // @ts-expect-error an unknown optional field comes with a spread
  await port.call({ op: 'get', key: 'a', ...options });
  // @ts-expect-error the field is one of another operation
  port.submit({ op: 'get', key: 'a', ifRevision: 1 });
  // @ts-expect-error an optional field is misspelt
  await pipeline.call({ op: 'get', key: 'a', revison: 1 });
  // @ts-expect-error the operation has no fields
  pipeline.submit({ op: 'leaseList', key: 'a' });
  // @ts-expect-error the result of another operation
  return (await port.call({ op: 'get', key: 'a' })).records;
}

declare function result<Result>(): Promise<Result>;
type Lease = { readonly id: string; readonly ttlMs: number };
const ListsLeases = ApiRoute({ id: 'listLeases', summary: 'List leases', response: 'ListLeasesResponse' });

export class ResultsMatchTheirSchema {
  @ListsLeases
  same(): Promise<ResultOf<'leaseList'>> {
    return result();
  }

  @ListsLeases
  lazy(): Promise<{ leases: LazyList<string, Lease> }> {
    return result();
  }

  // @ts-expect-error a described field is missing
  @ListsLeases
  missing(): Promise<{ leases: Omit<Lease, 'ttlMs'>[] }> {
    return result();
  }

  // @ts-expect-error a field has another type
  @ListsLeases
  mistyped(): Promise<{ leases: LazyList<string, { id: number; ttlMs: number }> }> {
    return result();
  }

  // @ts-expect-error a nested field is not described
  @ListsLeases
  undescribed(): Promise<{ leases: (Lease & { owner?: string })[] }> {
    return result();
  }
}
