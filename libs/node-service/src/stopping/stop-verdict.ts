/** As `latchkey doctor` has it. Under load, a healthy follower always trails by some entries. */
const MAX_LAG_ENTRIES = 5_000;

/** `waiting`: the node was asked to stop and has refused so far. `stopping`: it has agreed. */
export type StopIntent = 'waiting' | 'stopping';

/** What a voter says about itself. */
export type VoterReport = {
  /** Whether it acknowledges entries and grants votes. */
  readonly takesPart: boolean;
  readonly notReady: string | null;
  readonly lagEntries: number;
  readonly connectedTo: readonly string[];
  readonly intent: StopIntent | null;
};

export type Voter = { readonly id: string; readonly isConnected: boolean; readonly report: VoterReport | null };

export type StopSituation = {
  readonly nodeId: string;
  readonly hasLeader: boolean;
  readonly isChangingMembers: boolean;
  readonly voters: readonly Voter[];
  /** Learners that are resyncing a lost store, and then regain their vote by themselves. */
  readonly rejoining: readonly string[];
  /** The nodes that stop will start again, so waiting for each other is not a deadlock. */
  readonly takeTurns: boolean;
};

export type StopVerdict = { readonly safe: boolean; readonly reason: string };

/** `isFutile`: the node may stop only because waiting cannot help as things are. */
export type Judgement = StopVerdict & { readonly isFutile?: true };

const futile = (reason: string): Judgement => ({ safe: true, reason, isFutile: true });
const safe = (reason: string): StopVerdict => ({ safe: true, reason });
const unsafe = (reason: string): StopVerdict => ({ safe: false, reason });

/** Whether the node can stop without costing the cluster a majority that waiting would have kept. */
export function stopVerdict(situation: StopSituation): Judgement {
  const { nodeId, hasLeader, isChangingMembers, voters, rejoining, takeTurns } = situation;
  const majority = Math.floor(voters.length / 2) + 1;
  const others = voters.filter(({ id }) => id !== nodeId);
  const active = voters.filter(({ report }) => report?.takesPart === true);
  if (others.length === voters.length) return safe('it is not a voter');
  if (voters.length + rejoining.length < 3)
    return futile('a cluster of fewer than three voters has no majority without it');
  if (!active.some(({ id }) => id === nodeId)) return futile('it does not vote at the moment');
  const connected = others.filter(({ isConnected }) => isConnected);
  // While there is a leader, a voter that missed one probe may still be part of the majority.
  const available = hasLeader ? connected.length + 1 : active.length;
  if (available < majority) return futile('the cluster has already lost its majority');
  const staying = connected.filter(({ report }) => report === null || report.intent === null);
  if (!takeTurns && staying.length === 0) return safe('all voters that run are being stopped');
  if (isChangingMembers) return unsafe('a change of the membership is in progress');

  const healthy = others.filter((voter) => problemOf(voter) === null);
  const group = connectedGroup(healthy, majority);
  if (group !== null) return safe(`${group.map(({ id }) => id).join(', ')} have a majority without it`);
  const problems = others.flatMap((voter) => problemOf(voter) ?? []);
  const gaps = healthy.flatMap((one, index) =>
    healthy
      .slice(index + 1)
      .flatMap((other) => (areConnected(one, other) ? [] : `${one.id} and ${other.id} are not connected`)),
  );
  const missingVotes = rejoining.map((id) => `${id} has not regained its vote yet`);
  return unsafe([...problems, ...gaps, ...missingVotes].join('; '));
}

function problemOf({ id, isConnected, report }: Voter): string | null {
  if (report === null) return isConnected ? `${id} does not report its state` : `${id} is not connected`;
  if (report.intent === 'stopping') return `${id} is about to stop`;
  if (report.notReady !== null) return `${id} is not ready (${report.notReady})`;
  return report.lagEntries > MAX_LAG_ENTRIES ? `${id} is more than ${MAX_LAG_ENTRIES} log entries behind` : null;
}

const areConnected = (one: Voter, other: Voter): boolean =>
  one.report?.connectedTo.includes(other.id) === true && other.report?.connectedTo.includes(one.id) === true;

/** `size` of the candidates that are all connected to each other, so that any of them can lead the rest. */
function connectedGroup(candidates: readonly Voter[], size: number): Voter[] | null {
  if (size === 0) return [];
  for (const [index, first] of candidates.entries()) {
    const rest = candidates.slice(index + 1).filter((other) => areConnected(first, other));
    const group = connectedGroup(rest, size - 1);
    if (group !== null) return [first, ...group];
  }
  return null;
}
