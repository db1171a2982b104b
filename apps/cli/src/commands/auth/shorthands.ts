import { JOB_KINDS, jobResources, type Grant, type JobKind } from '@latchkey/contracts';
import { usageError } from '../../cli-error.js';

/** `all` comes first, because it includes the others. */
export const SHORTHANDS = ['all', ...JOB_KINDS] as const;
type Shorthand = (typeof SHORTHANDS)[number];

/** The folders of locks and keys that hold the jobs of all services. */
const JOB_FOLDERS = ['cron/', 'once/', 'partitions/', 'latchkey-jobs/'];

/** As `role grant` takes it. */
export const grantText = (grant: Grant): string =>
  grant.permission === 'admin' ? 'admin' : `${grant.permission} ${grant.resource} ${grant.name || "''"}`;

/** @throws CliError (usage) */
export function shorthandGrants(
  kind: Shorthand,
  name: string | undefined,
  extra: string | undefined,
): readonly Grant[] {
  // An empty name, as from an unset variable, would cover everything.
  if (!name || extra !== undefined)
    throw usageError(`${kind} takes one name, as in "${kind} ${kind === 'all' ? 'shop.' : 'orders'}"; use '*' for all`);
  if (kind === 'partitions' && name.includes('/')) throw usageError('the name of a group cannot contain "/"');
  if (kind !== 'all') return jobGrants(kind, name);
  const prefix = name.replace(/\*$/, '');
  if (prefix.includes('/')) throw usageError('namespaces and groups cannot contain "/"; use a prefix such as "shop."');
  const folder = prefix === '' ? undefined : JOB_FOLDERS.find((each) => each.startsWith(prefix));
  if (folder !== undefined)
    throw usageError(`"${prefix}" would cover ${folder}, where all services keep their jobs; end it with a dot`);
  return allGrants(prefix);
}

export const isKeyTree = (grant: Grant): grant is Extract<Grant, { name: string }> & { resource: 'key-tree' } =>
  grant.permission !== 'admin' && grant.resource === 'key-tree';

/** The grants of a shorthand as the role holds them: Latchkey 1.0 stored a prefix in place of a `key-tree`. */
export function asHeld(grants: readonly Grant[], held: readonly Grant[]): readonly Grant[] {
  const heldTexts = new Set(held.map(grantText));
  return grants.flatMap((grant) => {
    const forms: readonly Grant[] = isKeyTree(grant) ? [grant, { ...grant, resource: 'key' }] : [grant];
    const found = forms.filter((form) => heldTexts.has(grantText(form)));
    return found.length > 0 ? found : [grant];
  });
}

/** The grants as they were given: those that make up a whole shorthand are replaced by it, where the first of them stood. */
export function grantTexts(grants: readonly Grant[]): readonly string[] {
  const shown = new Map(grants.map((grant) => [grantText(grant), grantText(grant)]));
  const lockNames = grants.flatMap((grant) =>
    grant.permission === 'lock' && grant.resource === 'lock' ? [grant.name] : [],
  );
  for (const kind of SHORTHANDS) {
    for (const lock of lockNames) {
      const name = kind === 'all' ? lock.slice(0, -1) : lock.slice(lock.indexOf('/') + 1);
      const parts = (kind === 'all' ? allGrants(name) : jobGrants(kind, name)).map(grantText);
      if (parts.every((part) => shown.get(part) === part))
        for (const part of parts) shown.set(part, `${kind} ${name || '*'}`);
    }
  }
  return [...new Set(shown.values())];
}

/** Settings are only read: `write` and `reveal` on them stay explicit. */
const allGrants = (prefix: string): readonly Grant[] => [
  { permission: 'lock', resource: 'lock', name: `${prefix}*` },
  { permission: 'lock', resource: 'election', name: `${prefix}*` },
  { permission: 'read', resource: 'config', name: `${prefix}*` },
  ...keyGrants(prefix || '*'),
  ...JOB_KINDS.flatMap((kind) => jobGrants(kind, `${prefix}*`)),
];

function jobGrants(kind: JobKind, name: string): readonly Grant[] {
  const { lock, key, records } = jobResources(kind, name);
  return [
    { permission: 'lock', resource: 'lock', name: lock },
    // As a prefix, `cron/report` would also cover the key of the job `report2`.
    ...keyGrants(key, /[*/]$/.test(key) ? 'key' : 'key-tree'),
    ...(records === undefined ? [] : keyGrants(records)),
  ];
}

const keyGrants = (name: string, resource: 'key' | 'key-tree' = 'key'): readonly Grant[] => [
  { permission: 'read', resource, name },
  { permission: 'write', resource, name },
];
