import type { WireComparison } from '@latchkey/contracts';
import { ControlError, type ControlStore, type KeyChange, type RangeReader } from '@latchkey/job-status';
import type { ClientCore } from '../client-core.js';
import { ClientClosedError, errorFromBody, unanswered } from '../errors/latchkey-error.js';
import { compare } from '../kv/comparison.js';
import { operation } from '../kv/operation.js';
import { toText } from '../kv/text-codec.js';
import { clusterClockOf } from './corrected-clock.js';

export const rangeReaderOf =
  ({ requests }: ClientCore): RangeReader =>
  async ({ from, to, ...options }) => {
    const { records, revision, more } = await requests.call({ op: 'range', range: { from, to }, ...options });
    return { revision, more, records: records.map((record) => ({ ...record, value: toText(record.value) })) };
  };

/** Resolves to the transaction's revision, or to null if a condition did not hold. */
export async function commitChange(
  core: ClientCore,
  { ifRevisions, ifNoneNewer, writes }: KeyChange,
  conditions: readonly WireComparison[] = [],
): Promise<number | null> {
  const leased = writes.some(({ isLeased }) => isLeased) ? { lease: await sessionOf(core) } : {};
  const { succeeded, revision } = await core.requests.call({
    op: 'txn',
    compare: [
      ...conditions,
      ...Object.entries(ifRevisions).map(([key, wanted]) => compare(key).modRevision.equals(wanted)),
      ...(ifNoneNewer ? [compare({ prefix: ifNoneNewer.prefix }).modRevision.lessThan(ifNoneNewer.revision + 1)] : []),
    ],
    success: writes.map(({ key, value, isLeased }) =>
      value === null ? operation.delete(key) : operation.put(key, value, isLeased ? leased : {}),
    ),
    failure: [],
  });
  return succeeded ? revision : null;
}

async function sessionOf(core: ClientCore): Promise<string> {
  core.heartbeatStarter.start();
  const ready = core.sessions.whenReady();
  if (await core.sleeps.outlasts(ready, core.requests.requestTimeoutMs))
    throw unanswered('the client has no session', core.describeEndpoints());
  return (await ready).id;
}

/** Runs a control of `job-status` through this client, and throws its refusal as an error of the SDK. */
export async function withControlStore<Result>(
  core: ClientCore,
  control: (store: ControlStore) => Promise<Result>,
): Promise<Result> {
  const { instance, sleeps } = core;
  try {
    return await control({
      read: rangeReaderOf(core),
      commit: (change) => commitChange(core, change),
      nowMs: await clusterClockOf(core),
      sleep: async (ms) => {
        if (!(await sleeps.sleep(ms))) throw new ClientClosedError();
      },
      author: instance === null ? 'an unnamed client' : `${instance.name}@${instance.host}`,
    });
  } catch (error) {
    if (!(error instanceof ControlError)) throw error;
    throw errorFromBody({ code: error.code, message: error.message, retry: 'never', details: {} });
  }
}
