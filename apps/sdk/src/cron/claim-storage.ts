import { CronKeys, viewOf, type JobView } from '@latchkey/job-status';
import { PermissionDeniedError } from '../errors/latchkey-error.js';
import type { KvClient } from '../kv/kv-client.js';
import type { Start } from './decision.js';
import type { JobStorage, StoredRun } from './job-storage.js';
import { timeOf } from './missed-runs.js';

export const doNothing = (): Promise<void> => Promise.resolve();

/** Stores only the last fire time that was started. That is enough to run a job, and is all that a role without the job's records may do. */
export class ClaimStorage implements JobStorage {
  readonly keys: CronKeys;
  readonly checkAccess: JobStorage['checkAccess'] = doNothing;

  constructor(
    private readonly name: string,
    readonly client: { readonly kv: KvClient },
  ) {
    this.keys = new CronKeys(name);
  }

  async read(): Promise<JobView> {
    const key = this.keys.claim;
    const entry = await this.client.kv.get(key);
    const records =
      entry === null ? [] : [{ key, value: entry.text(), createRevision: 0, modRevision: entry.modRevision }];
    return withCheckedClaim(viewOf(this.name, records, 0));
  }

  async begin({ keys, records }: JobView, { request, fireTimeMs }: Start): Promise<StoredRun> {
    if (request) throw new Error(`a requested run needs the keys ${keys.records} and the real lock`);
    await this.client.kv.put(keys.claim, timeOf(fireTimeMs), { ifRevision: records.get(keys.claim)?.modRevision ?? 0 });
    const refusal = `the checkpoint was not saved: this replica could not write ${keys.records}`;
    const save = (): Promise<void> => Promise.reject(new PermissionDeniedError(refusal));
    return { save, note: doNothing, end: doNothing };
  }
}

/** Replicas accept any text that `Date` can read, as when an operator has set the claim by hand. */
export function withCheckedClaim(view: JobView): JobView {
  const text = view.records.get(view.keys.claim)?.value;
  const claimMs = text === undefined ? -Infinity : Date.parse(text);
  if (Number.isNaN(claimMs))
    throw new Error(`the key ${view.keys.claim} holds no fire time; delete it or rename the job`);
  return { ...view, claimMs };
}
