import type { ProposeOptions } from '@latchkey/replica';
import { schedulerOf, type Steps } from '@latchkey/scheduler';
import { runningWithId, type Command, type CommandOrigin, type RunningRollout } from '@latchkey/state-machine';
import { bytesOfText } from '../../wire/key-text.js';
import { WireError } from '../../wire/wire-error.js';
import { namespaceOfPrefix } from '../readers/wire-rollout.js';
import { lastWriteIn } from '../settings/setting-history.js';
import type { ConcurrentWrites } from '../write-check/concurrent-writes.js';
import type { Layers } from '../write-check/intended-writes.js';
import { firstRejection, INSTANCES_PER_KIND, type PollParts, type Reply } from '../write-check/poll-readers.js';
import { kindsOf, viewsOf } from '../write-check/reader-kinds.js';

type Parts = PollParts & {
  readonly concurrent: ConcurrentWrites;
  readonly readBarrier: () => Promise<unknown>;
  readonly propose: (
    commands: readonly Command[],
    origin?: CommandOrigin,
    options?: ProposeOptions,
  ) => Promise<unknown>;
};
type Advance = Extract<Command, { readonly type: 'rolloutAdvance' }>;

/**
 * Proposes the end of a phase. The instances have accepted the change on top of earlier settings, so a promotion takes
 * its turn like any write, and they are asked again if their layers have changed. A rejection aborts the roll-out.
 */
export async function proposeAdvance(parts: Parts, command: Advance): Promise<unknown> {
  const running = runningWithId(parts.reader.rollouts, command.id);
  if (running === undefined || !mayPromote(running, command)) return parts.propose([command]);
  let failure: unknown;
  try {
    const rejection = await rejectionOf(parts, running, command);
    if (rejection === null) return await parts.propose([command], undefined, parts.concurrent.optionsOf(command));
    const { leaseId, credential } = rejection.reader;
    const reason = bytesOfText(rejection.answer.reason ?? '');
    // As the instance's own report, because its grants decide who may read the reason.
    const report = { type: 'rolloutReport', id: command.id, leaseId, verdict: 'rejected', reason } as const;
    return await parts.propose([report], { type: 'none', credential });
  } catch (error) {
    failure = error;
    // Other writes keep the readers busy. The phase goes on, so the driver asks again.
    if (error instanceof WireError && error.body.code === 'OVERLOADED') return null;
    throw error;
  } finally {
    parts.concurrent.ended(command, failure);
  }
}

const mayPromote = ({ rollout }: RunningRollout, { silentLeaseId, restartsBake }: Advance): boolean =>
  !rollout.isPlan &&
  rollout.phase !== 'stage' &&
  rollout.stage === rollout.plan.stages.length &&
  silentLeaseId === null &&
  !restartsBake;

async function rejectionOf(parts: Parts, running: RunningRollout, proposal: object): Promise<Reply | null> {
  const { reader, clock, concurrent } = parts;
  const { rollout, candidate, participants } = running;
  const own: Layers = new Map([[rollout.prefix, candidate]]);
  const views = viewsOf(reader, own, clock.wallTimeMs());
  const turn = concurrent.turnOf(proposal, own, views);
  // A write that has ended before the turn began is then applied here.
  await parts.readBarrier();
  const scheduler = schedulerOf(clock);
  const ask = async (layers: Layers): Promise<Reply | null> => {
    const kinds = await scheduler.share(kindsOf(reader, own, clock.wallTimeMs()));
    const readers = kinds.flatMap(({ instances }) => instances.slice(0, INSTANCES_PER_KIND).flat());
    return firstRejection(
      parts,
      readers.filter(({ leaseId }) => participants.has(leaseId)),
      layers,
    );
  };
  const prefixes = new Set(views.flatMap((view) => view.prefixes));
  const isOutdated = await scheduler.share(isWrittenSince(parts, prefixes, rollout.startRevision));
  return (isOutdated ? await ask(turn.withOthers()) : null) ?? turn.decide(ask);
}

function* isWrittenSince({ reader }: Parts, prefixes: ReadonlySet<string>, revision: number): Steps<boolean> {
  if (reader.revision === revision) return false;
  for (const prefix of prefixes) if ((yield* lastWriteIn(reader, namespaceOfPrefix(prefix))) > revision) return true;
  return false;
}
