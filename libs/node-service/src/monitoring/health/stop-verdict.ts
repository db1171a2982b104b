/**
 * The most entries by which a healthy follower trails, as in `latchkey doctor`. Under load it always trails by some.
 */
const MAX_LAG_ENTRIES = 5_000;

/** `waiting`: the node was asked to stop and has refused so far. `stopping`: it has agreed. */
export type StopIntent = 'waiting' | 'stopping';

/** What a voter says about itself. */
export type VoterReport = {
  /** Whether it acknowledges entries and grants votes, or will once it has loaded its state. */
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
  /** Learners that may be resyncing a lost store, and then regain their vote by themselves. */
  readonly rejoining: readonly string[];
  /** The nodes that stop will start again, so waiting for each other is not a deadlock. */
  readonly takeTurns: boolean;
};

/** `SPARE`: the cluster goes on without it. `OUTAGE`: it may stop, although the cluster may then be down. `NEEDED`: it must wait. */
type StopCode = 'SPARE' | 'OUTAGE' | 'NEEDED';

export type StopVerdict = { readonly safe: boolean; readonly code: StopCode; readonly reason: string };

export type Judgement = StopVerdict & {
  /** The node may stop only because waiting cannot help as things are. */
  readonly isFutile?: true;
  /** It rests on a voter that runs but does not vote. One probe cannot tell a broken store from a slow write. */
  readonly mayPass?: true;
};

const LOST = 'the cluster has already lost its majority';
const CHANGING = 'a change of the membership is in progress';

export const spare = (reason: string): StopVerdict => ({ safe: true, code: 'SPARE', reason });
export const outage = (reason: string): StopVerdict => ({ safe: true, code: 'OUTAGE', reason });
export const unsafe = (reason: string): StopVerdict => ({ safe: false, code: 'NEEDED', reason });
const futile = (reason: string): Judgement => ({ ...outage(reason), isFutile: true });

/** Whether the node can stop without costing the cluster a majority that waiting would have kept. */
export function stopVerdict(situation: StopSituation): Judgement {
  const { nodeId, hasLeader, isChangingMembers, voters, rejoining, takeTurns } = situation;
  const majority = Math.floor(voters.length / 2) + 1;
  const own = voters.find(({ id }) => id === nodeId);
  if (own === undefined) return nonVoterVerdict(situation);
  if (voters.length + rejoining.length < 3 && !isChangingMembers)
    return futile('a cluster of fewer than three voters has no majority without it');
  const others = voters.filter((voter) => voter !== own);
  // A voter that missed a probe, or that only a peer can reach, may still be part of the majority.
  const running = others.filter(
    ({ id, isConnected }) => isConnected || others.some(({ report }) => report?.connectedTo.includes(id) === true),
  );
  if (!hasLeader && running.length + 1 < majority)
    return isChangingMembers && running.length > 0 ? { ...futile(LOST), mayPass: true } : futile(LOST);
  if (!takeTurns && running.length > 0 && running.every(({ report }) => report !== null && report.intent !== null))
    return outage('all voters that run are being stopped');
  const verdict = isChangingMembers ? unsafe(CHANGING) : majorityVerdict(others, majority, rejoining);
  if (verdict.safe) return verdict;
  if (!mayVote(own)) return { ...futile('it does not vote at the moment'), mayPass: true };
  return !hasLeader && running.filter(mayVote).length + 1 < majority ? { ...futile(LOST), mayPass: true } : verdict;
}

const mayVote = ({ report }: Voter): boolean => report?.takesPart !== false;

/** A learner hears of its promotion after the leader has begun to count on it. */
function nonVoterVerdict({ voters, isChangingMembers }: StopSituation): StopVerdict {
  if (isChangingMembers) return unsafe(CHANGING);
  const isUnconfirmed = voters.some(({ isConnected }) => isConnected) && voters.every(({ report }) => report === null);
  return isUnconfirmed ? unsafe('no voter reports the membership') : spare('it is not a voter');
}

function majorityVerdict(others: readonly Voter[], majority: number, rejoining: readonly string[]): StopVerdict {
  const healthy = others.filter((voter) => problemOf(voter) === null);
  const group = connectedGroup(healthy, majority);
  if (group !== null) return spare(`${group.map(({ id }) => id).join(', ')} have a majority without it`);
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
  if (!report.takesPart) return `${id} does not vote at the moment`;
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
