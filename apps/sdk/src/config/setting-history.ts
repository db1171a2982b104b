import type { HistoryResult } from '@latchkey/contracts';
import type { RequestPort } from '../requests/request-port.js';
import { settingValue, type ConfigVersion } from './config-entry.js';
import { revealRecords, type Revealable, type RevealOptions } from './secrets/reveal.js';

/** Every version of a setting that is still kept, oldest first. */
export async function readHistory<Value>(
  requests: RequestPort,
  key: string,
  { reveal }: RevealOptions,
): Promise<readonly ConfigVersion<Value>[]> {
  const versions = await readVersions(requests, key);
  const shown = await revealRecords(
    requests,
    versions.map(({ record }) => record),
    { reveal, arePast: true },
  );
  return versions.map(({ revision, record, updatedAtMs, ...note }, index) => {
    const deletedAt = updatedAtMs === undefined ? null : new Date(updatedAtMs);
    if (record === null)
      return { revision, deleted: true, value: undefined, version: 0, updatedAt: deletedAt, ...note };
    const { revealError, ...stored }: Revealable = shown[index] ?? record;
    const content = { ...settingValue<Value>(stored), ...(revealError === undefined ? {} : { revealError }) };
    return {
      revision,
      deleted: false,
      ...content,
      version: record.version,
      updatedAt: new Date(record.updatedAtMs),
      ...note,
    };
  });
}

/** Reads the versions page by page, because a response holds only as many as fit. */
async function readVersions(requests: RequestPort, key: string): Promise<HistoryResult['versions']> {
  let page = await requests.call({ op: 'history', key });
  const pages = [page.versions];
  for (let oldest = page.versions[0]; page.more && oldest !== undefined; oldest = page.versions[0]) {
    page = await requests.call({ op: 'history', key, beforeRevision: oldest.revision });
    pages.push(page.versions);
  }
  return pages.reverse().flat();
}
