import type { SchemaViolation } from '@latchkey/contracts';
import { useQuery, type UseQueryResult } from '@tanstack/react-query';
import type { ConfigSchemas } from '../../../server/src/api/responses/config.schemas.js';
import { LIVE, POLL_MS, useAuth, useLive } from '../api/queries.js';
import { hasCode, request } from '../api/request.js';
import { namespaceRoute, textOf } from '../config/settings-api.js';
import type { Stored } from './edit.js';

/** A larger namespace is polled less often, in proportion. */
const CHARACTERS_PER_POLL = 250_000;
const CHARACTERS_PER_ENTRY = 150;

export type Entry = ConfigSchemas['SettingEntry'];
export type Schemas = ConfigSchemas['ListSchemasResponse'];

/** The settings under `prefix`. With `more`, only those up to `lastKey`. */
export type Settings = {
  readonly revision: number;
  readonly prefix: string;
  readonly more: boolean;
  readonly lastKey: string;
  readonly entries: ReadonlyMap<string, Entry>;
  readonly pollMs: number;
};

export function useSettings(namespace: string, prefix: string, enabled: boolean = true): UseQueryResult<Settings> {
  return useQuery({
    enabled,
    queryKey: [LIVE, 'settings', namespace, prefix],
    queryFn: async (): Promise<Settings> => {
      const list = await request<ConfigSchemas['ListSettingsResponse']>(namespaceRoute(namespace), {
        query: { prefix },
      });
      const { revision, more, entries } = list;
      const size = entries.reduce((sum, { value }) => sum + JSON.stringify(value).length + CHARACTERS_PER_ENTRY, 1);
      return {
        revision,
        prefix,
        more,
        lastKey: entries.at(-1)?.key ?? '',
        entries: new Map(entries.map((entry) => [entry.key, entry])),
        pollMs: POLL_MS * Math.ceil(size / CHARACTERS_PER_POLL),
      };
    },
    refetchInterval: ({ state }) => state.data?.pollMs ?? POLL_MS,
    staleTime: POLL_MS / 2,
    placeholderData: (previous, query) => (query?.queryKey[2] === namespace ? previous : undefined),
  });
}

export const absentAt = (asOf: number): Stored => ({ revision: 0, asOf, json: null, secret: false });

function storedOf(entry: Entry, asOf: number): Stored {
  const secret = entry.secret === true;
  return { revision: entry.revision, asOf, json: secret ? null : textOf(entry), secret };
}

/** Undefined if the listing does not cover the key. */
export function lookUp({ entries, revision, prefix, more, lastKey }: Settings, key: string): Stored | undefined {
  const entry = entries.get(key);
  if (entry !== undefined) return storedOf(entry, revision);
  return key.startsWith(prefix) && !(more && key > lastKey) ? absentAt(revision) : undefined;
}

/** A listing, because a read of one key would answer an absent setting with an error. */
export async function fetchStored(namespace: string, key: string): Promise<Stored> {
  const { revision, entries } = await request<ConfigSchemas['ListSettingsResponse']>(namespaceRoute(namespace), {
    query: { prefix: key },
  });
  return entries[0]?.key === key ? storedOf(entries[0], revision) : absentAt(revision);
}

export const useSchemas = (namespace: string): UseQueryResult<Schemas> =>
  useLive(`${namespaceRoute(namespace)}/-/schemas`);

const GRANTED_BY = { read: ['read', 'reveal', 'plan'], plan: ['plan', 'write'], write: ['write'], reveal: ['reveal'] };

/** Decides what the page offers. The node decides what is allowed. */
export function useMay(permission: keyof typeof GRANTED_BY, ...namespaces: readonly string[]): boolean {
  const { admin = true, grants = [] } = useAuth().data ?? {};
  return (
    admin ||
    namespaces.every((namespace) =>
      grants.some(
        (grant) =>
          grant.permission !== 'admin' &&
          GRANTED_BY[permission].includes(grant.permission) &&
          grant.resource === 'config' &&
          (grant.name.endsWith('*') ? namespace.startsWith(grant.name.slice(0, -1)) : grant.name === namespace),
      ),
    )
  );
}

export function violationsOf(error: unknown): readonly SchemaViolation[] {
  const violations = hasCode(error, 'SCHEMA_VIOLATION') ? error.body.details['violations'] : null;
  return Array.isArray(violations) ? violations : [];
}

export const describeViolation = ({ path, message, rule }: SchemaViolation): string =>
  `${path || 'The value'} ${message} (schema rule: ${rule})`;
