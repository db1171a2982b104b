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

/** After that, an election without candidates has probably been retired. */
const MAX_VACANCY_MS = 86_400_000;
const NO_CANDIDATES = 'start a candidate; if the election is retired, run "latchkey elect" on it, and press Ctrl-C';

/** `token` is that of a leader that should go. Without a successor, that would only hide the problem. */
type Cure = { readonly remedy: string; readonly token?: number | undefined };

/** The elections in which no leader does the work. Each gets its most pressing cause. */
export function* idleElections(parts: LockParts): Steps<readonly Finding[]> {
  const { reader, clock, reports, terms } = parts;
  const nowMs = clock.wallTimeMs();
  const findings = new Map<string, Finding>();
  const who = (lease?: string): string =>
    lease === undefined ? 'an instance' : instanceOrLease(lastInstanceOf(reader, leaseId(lease)), lease);
  const add = (name: string, cause: string, details: () => readonly string[], { remedy, token }: Cure): void => {
    const text = textOfBytes(name);
    const advice =
      token !== undefined && reader.queueLength('elections', name) > 1
        ? { command: commandLine('unlock', text, '--election', `--fencing-token ${token}`) }
        : { command: commandLine('elections', text), remedy };
    const describe: Finding['describe'] = () => ({ cause, details: details(), ...advice });
    findings.set(name, { kind: 'election', name: text, needs: [queueNeed('read', 'elections', name)], describe });
  };
  for (const [name, term] of terms.ended) {
    yield 1;
    const vacantMs = nowMs - term.untilMs;
    if (vacantMs >= MAX_VACANCY_MS) terms.ended.delete(name);
    else if (vacantMs >= PROBLEM_AFTER_MS && !terms.wasBrief(name) && reader.queueLength('elections', name) === 0)
      add(
        name,
        `nobody has led or campaigned for ${formatDuration(vacantMs)}`,
        () => [`the last leader was ${who(term.lease)}; see its log`],
        { remedy: NO_CANDIDATES },
      );
  }
  for (const [name, { count, untilMs, last }] of terms.streaks) {
    yield 1;
    if (nowMs >= untilMs || count < FAILURES_IN_A_ROW) continue;
    const stop = last.limitMs === undefined ? 'threw an error' : `made no progress for ${formatDuration(last.limitMs)}`;
    const how = last.hasExpired ? 'exited or lost its session' : stop;
    add(name, `its last ${count} leaders have all failed`, () => [`the last one, on ${who(last.lease)}, ${how}`], {
      remedy: "fix the cause, which that instance's log shows",
    });
  }
  for (const [key, { name, fencingToken, atMs }] of reports.unreturned) {
    yield 1;
    const token = reader.queue('elections', name, 1)[0]?.record.createRevision;
    if (nowMs - atMs >= UNRETURNED_MS) reports.unreturned.delete(key);
    else if ((token ?? fencingToken) === fencingToken) {
      const details = (): string[] =>
        firstOf(
          [...reports.unreturned.values()].filter((each) => each.name === name),
          ({ lease }) => `${who(lease)} cannot campaign until its function returns`,
        );
      add(
        name,
        `${token === undefined ? 'nobody leads' : 'its leader has stopped'}, because a function has outlived its signal`,
        details,
        { remedy: 'restart these instances', token },
      );
    }
  }
  for (const name of queueNames(reader, 'elections', '')) {
    yield 1;
    const [leader] = reader.queue('elections', name, 1);
    const stalledMs = nowMs - Date.parse((leader && instanceOf(reader, leader.leaseId))?.labels[STALLED_LABEL] ?? '');
    if (leader === undefined || !(stalledMs >= PROBLEM_AFTER_MS)) continue;
    const advice = (): string[] => [`it is ${who(leader.leaseId)}; with maxStallMs, others take over by themselves`];
    add(name, `the main thread of its leader has been blocked for ${formatDuration(stalledMs)}`, advice, {
      remedy: 'restart that instance',
      token: leader.record.createRevision,
    });
  }
  return [...findings.values()];
}
