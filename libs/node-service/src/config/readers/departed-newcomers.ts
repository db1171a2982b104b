import type { Command, RunningRollout, StateReader } from '@latchkey/state-machine';

/**
 * Before each expiry of a session that began to read during a roll-out and never responded, closes its readers. The
 * expiry would abort the roll-out otherwise, although the process has never used the candidate: typically it is a
 * script that has exited.
 */
export function excuseNewcomers(
  { rollouts }: Pick<StateReader, 'rollouts'>,
  commands: readonly Command[],
): readonly Command[] {
  const running: readonly RunningRollout[] = [...rollouts.running.values()].filter(({ rollout }) => !rollout.isPlan);
  return commands.flatMap((command): readonly Command[] => {
    if (command.type !== 'leaseExpire') return [command];
    const { leaseId } = command;
    const roles = running
      .flatMap(({ participants }) => participants.get(leaseId) ?? [])
      .filter(({ state }) => state !== 'accepted');
    // The same reader may be a canary in another of its layers.
    if (roles.some(({ state, joinNumber }) => state !== 'asked' || joinNumber === 0)) return [command];
    const readerIds = [...new Set(roles.flatMap((role) => role.readerIds))];
    return [
      ...readerIds.map((readerId): Command => ({ type: 'readerReport', leaseId, readerId, report: null })),
      command,
    ];
  });
}
