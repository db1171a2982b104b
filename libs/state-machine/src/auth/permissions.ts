import { CONFIG_PREFIX } from '../config/command-types.js';
import { intersection, prefixRange, type KeyRange } from '../mvcc/key-range.js';
import type { StoredGrant } from './command-types.js';
import { parentQueuesOf, reachesQueue, type ParentQueue } from './parent-queues.js';

export type RangePermission = Exclude<StoredGrant['permission'], 'admin'>;

const SPACES = { config: CONFIG_PREFIX, election: 'elections/', lock: 'locks/' } as const;
/** Everything outside those spaces; `0` follows `/`. */
const PLAIN_KEYS: readonly KeyRange[] = [
  { start: '', end: SPACES.config },
  { start: 'config0', end: SPACES.election },
  { start: 'elections0', end: SPACES.lock },
  { start: 'locks0', end: null },
];

/** Grants compiled to key ranges, so that a setting or lock is protected alike whichever operation reaches its keys. */
export class Permissions {
  readonly isAdmin: boolean;
  readonly #ranges: Readonly<Record<RangePermission, readonly KeyRange[]>>;
  readonly #parentQueues: readonly ParentQueue[];

  constructor(readonly grants: readonly StoredGrant[]) {
    const compile = (wanted: RangePermission): readonly KeyRange[] =>
      merged(grants.filter((grant) => gives(grant, wanted)).flatMap(rangesOf));
    this.isAdmin = grants.some(({ permission }) => permission === 'admin');
    this.#ranges = {
      read: compile('read'),
      write: compile('write'),
      lock: compile('lock'),
      reveal: compile('reveal'),
      plan: compile('plan'),
    };
    this.#parentQueues = grants.flatMap(parentQueuesOf);
  }

  /** Like `covers`, without the queue entries that only share a prefix with a granted name. */
  coversByName(permission: RangePermission, range: KeyRange): boolean {
    if (!this.covers(permission, range)) return false;
    for (const queue of this.#parentQueues)
      if (reachesQueue(range, queue) && !this.covers(permission, prefixRange(queue.prefix))) return false;
    return true;
  }

  /** Whether every possible key of the range is covered, not only those that exist. */
  covers(permission: RangePermission, range: KeyRange): boolean {
    if (this.isAdmin) return true;
    if (permission === 'plan' && this.covers('write', range)) return this.covers('read', range);
    const { start, end } = range;
    for (const granted of this.#ranges[permission]) {
      if (granted.start > start) return false;
      if (granted.end === null || (end !== null && end <= granted.end)) return true;
    }
    return false;
  }
}

function gives({ permission, resource }: StoredGrant, wanted: RangePermission): boolean {
  if (permission === wanted) return true;
  // Acquiring or forcing a lock shows its holder anyway.
  return (
    wanted === 'read' &&
    (permission === 'reveal' || permission === 'plan' || resource === 'lock' || resource === 'election')
  );
}

export function rangesOf({ permission, resource, name }: StoredGrant): readonly KeyRange[] {
  const isOpen = name.endsWith('*');
  const stem = isOpen ? name.slice(0, -1) : name;
  const below = isOpen || stem.endsWith('/') ? stem : `${stem}/`;
  if (resource === 'key') return plainPartsOf(prefixRange(stem));
  if (resource !== 'key-tree') return [prefixRange(SPACES[resource] + below)];
  // Clients read a job's last fire time as the range up to `<key>!`.
  const isFireTime = permission === 'read' && stem.startsWith('cron/');
  return [{ start: stem, end: stem + (isFireTime ? '!' : '\0') }, prefixRange(below)].flatMap(plainPartsOf);
}

const plainPartsOf = (range: KeyRange): readonly KeyRange[] =>
  PLAIN_KEYS.flatMap((plain) => intersection(plain, range) ?? []);

/** Sorted, with overlapping and adjacent ranges joined. */
function merged(ranges: KeyRange[]): readonly KeyRange[] {
  const result: { start: string; end: string | null }[] = [];
  for (const { start, end } of ranges.sort((a, b) => (a.start < b.start ? -1 : 1))) {
    const last = result.at(-1);
    if (last?.end === null) break;
    if (last === undefined || start > last.end) result.push({ start, end });
    else if (end === null || end > last.end) last.end = end;
  }
  return result;
}
