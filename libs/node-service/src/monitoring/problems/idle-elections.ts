import { PROBLEM_AFTER_MS, STALLED_LABEL, UNRETURNED_REPORT_MS } from '@latchkey/contracts';
import type { Steps } from '@latchkey/scheduler';
import { leaseId, queueNeed } from '@latchkey/state-machine';
import { formatDuration } from '@latchkey/text';
import { instanceOf, lastInstanceOf } from '../../wire/wire-instance.js';
import { queueNames } from '../../kv/pages.js';
import { textOfBytes } from '../../wire/key-text.js';
import { commandLine, FAILURES_IN_A_ROW, firstOf, instanceOrLease, type Finding } from './finding.js';
import type { LockParts } from './stuck-locks.js';

/** One lost report does not end the problem. */
const UNRETURNED_MS = 2.5 * UNRETURNED_REPORT_MS;

/** The elections in which no leader does the work. Each gets its most pressing cause. */
export function* idleElections({ reader, clock, reports }: LockParts): Steps<readonly Finding[]> {
  const nowMs = clock.wallTimeMs();
  const findings = new Map<string, Finding>();
  const who = (lease?: string): string =>
    lease === undefined ? 'an instance' : instanceOrLease(lastInstanceOf(reader, leaseId(lease)), lease);
  /** @param token of a leader that should go. Without a successor, that would only hide the problem. */
  const add = (name: string, cause: string, details: () => readonly string[], token?: number): void => {
    const text = textOfBytes(name);
    const command =
      token !== undefined && reader.queueLength('elections', name) > 1
        ? commandLine('unlock', text, '--election', `--fencing-token ${token}`)
        : commandLine('elections', text);
    const describe: Finding['describe'] = () => ({ cause, details: details(), command });
    findings.set(name, { kind: 'election', name: text, needs: [queueNeed('read', 'elections', name)], describe });
  };
  for (const [name, { count, untilMs, limitMs, lease }] of reports.failedTerms) {
    yield 1;
    const how = limitMs === undefined ? 'threw an error' : `made no progress for ${formatDuration(limitMs)}`;
    if (nowMs >= untilMs) reports.failedTerms.delete(name);
    else if (count >= FAILURES_IN_A_ROW)
      add(name, `its last ${count} leaders have all failed`, () => [
        `the last one, on ${who(lease)}, ${how}; see its log`,
      ]);
  }
  for (const [key, { name, fencingToken, atMs }] of reports.unreturned) {
    yield 1;
    const token = reader.queue('elections', name, 1)[0]?.record.createRevision;
    if (nowMs - atMs >= UNRETURNED_MS) reports.unreturned.delete(key);
    else if ((token ?? fencingToken) === fencingToken) {
      const details = (): string[] =>
        firstOf(
          [...reports.unreturned.values()].filter((each) => each.name === name),
          ({ lease }) => `restart ${who(lease)}, which cannot campaign until its function returns`,
        );
      add(
        name,
        `${token === undefined ? 'nobody leads' : 'its leader has stopped'}, because a function has outlived its signal`,
        details,
        token,
      );
    }
  }
  for (const name of queueNames(reader, 'elections', '')) {
    yield 1;
    const [leader] = reader.queue('elections', name, 1);
    const stalledMs = nowMs - Date.parse((leader && instanceOf(reader, leader.leaseId))?.labels[STALLED_LABEL] ?? '');
    if (leader === undefined || !(stalledMs >= PROBLEM_AFTER_MS)) continue;
    const advice = (): string[] => [`restart ${who(leader.leaseId)}, and set maxStallMs so that others take over`];
    add(
      name,
      `the main thread of its leader has been blocked for ${formatDuration(stalledMs)}`,
      advice,
      leader.record.createRevision,
    );
  }
  return [...findings.values()];
}
