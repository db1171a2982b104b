import { sizeText } from '../backup/backup-file.js';
import type { Evidence } from './evidence.js';
import { warning, type Finding } from './finding.js';
import { delayFirst } from './storage-checks.js';

export const RESTORE_SERVICE =
  'Check that the database runs and allows writes, and that each process reaches it and the others. The processes then recover by themselves; their logs say what they wait for.';

/** A single process can be intended, as a single node can, and one that stops is part of a deploy. */
export function checkStandbys({ newest }: Evidence): Finding[] {
  if (newest?.standby === undefined || newest.leaderId === null) return [];
  const { processes, toleratedProcessFailures } = newest.standby;
  const active = processes.find(({ role }) => role === 'active');
  const isStoreCorrupt = newest.warnings?.some(({ code }) => code === 'STORE_CORRUPT') === true;
  return processes.flatMap(({ name, role, liveness, stopping, problem, reachesActive }) => {
    const isReplaced = liveness === 'absent' && toleratedProcessFailures > 0;
    if (role === 'active' || stopping || isReplaced) return [];
    if (problem !== null && isStoreCorrupt)
      return warning(
        [name],
        `${name} cannot take over: it ${problem}`,
        'Keep the active process running, and save its data now.',
      );
    if (problem !== null)
      return warning(
        [name],
        `${name} cannot take over: it ${problem}`,
        liveness === 'live'
          ? 'Give all processes the same build, every encryption key in use and a valid database URL, and keep database connections free. Until then it takes over only if no better process is left.'
          : 'Restart it if it has crashed or hangs, and check that it reaches the database.',
      );
    if (reachesActive) return [];
    return warning(
      [name],
      `${name} cannot reach the active process ${active?.name} at ${active?.addresses.join(', ')}, so it takes no clients`,
      'Open the client port between the processes, or set LATCHKEY_ADVERTISE_ADDRESS. If the platform allows neither, run one process. If it is no part of this deployment, stop it.',
    );
  });
}

/** The node's report comes from the active process, so it hides an endpoint that takes no clients. */
export function checkProcessEndpoints({ visits, newest }: Evidence): Finding[] {
  if (newest?.standby === undefined || newest.leaderId === null) return [];
  return visits.flatMap(({ endpoint, nodes: [own] }) =>
    typeof own?.notReady === 'string' ? warning([], `${endpoint} is not ready: ${own.notReady}`, RESTORE_SERVICE) : [],
  );
}

/** See docs/reference/health.md#size-of-a-takeover. */
const LOAD_SECONDS_AT_LIMIT = 2.5;

export function checkTakeoverSize({ newest, nodes }: Evidence): Finding[] {
  if (newest?.standby === undefined || newest.standby.takeoverSize.ratio <= 1) return [];
  const { versionCount, byteCount, roundTripMs, ratio } = newest.standby.takeoverSize;
  return [
    warning(
      [],
      `a takeover makes calls wait about ${Math.round(ratio * LOAD_SECONDS_AT_LIMIT)} s on a full core: it loads ${versionCount} versions of keys and ${sizeText(byteCount)} at ${roundTripMs} ms for each round trip, which is ${Math.round(100 * ratio)}% of the limit`,
      delayFirst(nodes) +
        'Delete keys, lower LATCHKEY_HISTORY_REVISIONS, run closer to the database, give the clients a longer requestTimeoutMs, or grow to three nodes.',
    ),
  ];
}
