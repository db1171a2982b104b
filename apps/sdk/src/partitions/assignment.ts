export type Assignee = {
  readonly id: string;
  /** Only a settled member takes partitions from living members. */
  readonly settled: boolean;
  /** The most names that the member takes. It is 0 for a member that is leaving. */
  readonly max: number;
  /** Names that it cannot start, because an earlier handler has not returned. */
  readonly stuck: readonly string[];
};

/** The names of each member, by its id. */
export type Assignment = ReadonlyMap<string, readonly string[]>;

type Share = Assignee & { readonly names: string[] };

/**
 * Decides which member should acquire each name. A name is left out only if every member is at its `max`.
 * @param members oldest first
 * @param pinned names that are not moved for the sake of balance
 */
export function assign(
  names: readonly string[],
  members: readonly Assignee[],
  previous: Assignment,
  pinned: ReadonlySet<string> = new Set(),
): Assignment {
  const orphans = new Set(names);
  const shares = members.map((member): Share => ({ ...member, names: [] }));
  for (const share of shares)
    for (const name of previous.get(share.id) ?? [])
      if (share.names.length < share.max && orphans.delete(name)) share.names.push(name);
  for (const name of orphans) leastLoaded(shares)?.names.push(name);
  // Each move frees a stuck name, or narrows a gap of two or more without making a name stuck, so this ends.
  while (moveStuck(shares) || moveToBalance(shares, pinned));
  return new Map(shares.map((share) => [share.id, share.names]));
}

/**
 * The member with the fewest names that can take another. The youngest wins a tie, because a deploy will replace the
 * older ones.
 */
function leastLoaded(shares: readonly Share[]): Share | undefined {
  let least: Share | undefined;
  for (const share of shares)
    if (share.names.length < share.max && share.names.length <= (least?.names.length ?? Infinity)) least = share;
  return least;
}

/**
 * Moves one name away from a member that is stuck on it. That member cannot start it, even after the lock has been
 * taken from it.
 */
function moveStuck(shares: readonly Share[]): boolean {
  for (const giver of shares)
    for (const name of giver.stuck) {
      const index = giver.names.indexOf(name);
      const taker = index === -1 ? undefined : leastLoaded(shares.filter(({ stuck }) => !stuck.includes(name)));
      if (taker === undefined) continue;
      taker.names.push(...giver.names.splice(index, 1));
      return true;
    }
  return false;
}

function moveToBalance(shares: readonly Share[], pinned: ReadonlySet<string>): boolean {
  const takers = new Set(shares.filter((share) => share.settled));
  for (let taker; (taker = leastLoaded([...takers])) !== undefined; takers.delete(taker)) {
    const { stuck } = taker;
    for (const giver of shares.toSorted((one, other) => other.names.length - one.names.length)) {
      if (giver.names.length - taker.names.length <= 1) break;
      const index = giver.names.findLastIndex((name) => !stuck.includes(name) && !pinned.has(name));
      if (index === -1) continue;
      taker.names.push(...giver.names.splice(index, 1));
      return true;
    }
  }
  return false;
}
