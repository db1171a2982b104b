export type Assignee = {
  readonly id: string;
  /** Only a settled member takes partitions from living members. */
  readonly settled: boolean;
  /** 0 for a member that is leaving. */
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
 */
export function assign(names: readonly string[], members: readonly Assignee[], previous: Assignment): Assignment {
  const orphans = new Set(names);
  const shares = members.map((member): Share => ({ ...member, names: [] }));
  for (const share of shares)
    for (const name of previous.get(share.id) ?? [])
      if (share.names.length < share.max && orphans.delete(name)) share.names.push(name);
  for (const name of orphans) leastLoaded(shares)?.names.push(name);
  balance(shares);
  return new Map(shares.map((share) => [share.id, share.names]));
}

/** The youngest wins a tie, because a deploy will replace the older ones. */
function leastLoaded(shares: readonly Share[]): Share | undefined {
  let least: Share | undefined;
  for (const share of shares)
    if (share.names.length < share.max && share.names.length <= (least?.names.length ?? Infinity)) least = share;
  return least;
}

/** Each move narrows a gap of two or more, so this ends. */
function balance(shares: readonly Share[]): void {
  const settled = shares.filter((share) => share.settled);
  for (;;) {
    const taker = leastLoaded(settled);
    if (taker === undefined) return;
    const giver = shares.reduce((most, share) => (share.names.length > most.names.length ? share : most));
    if (giver.names.length - taker.names.length <= 1) return;
    const index = giver.names.findLastIndex((name) => !taker.stuck.includes(name));
    // Without a better choice, -1 takes the last one.
    taker.names.push(...giver.names.splice(index, 1));
  }
}
