import { SLOW_WRITE_MS } from '@latchkey/contracts';
import { sizeText } from '../backup/backup-file.js';
import type { Evidence } from './evidence.js';
import { error, findingsOfWarnings, unknown, warning, type Finding } from './finding.js';
import type { NodeEvidence } from './read-directly.js';

const MAX_SLOW_SHARE = 0.01;
/** On a quiet node, one hiccup is more than that share. */
const MIN_SLOW_WRITES = 3;
const MAX_MEAN_MS = 50;
const MIN_WRITES_FOR_MEAN = 20;
export const REPAIR_STORE =
  'Check that its database runs or its data directory exists, that it allows writes, that its disk has space, and that no disk quota or file size limit (ulimit -f) is in the way. The node then recovers by itself.';

const REPAIR_DATABASE =
  'Check that the database runs, accepts the role and password in LATCHKEY_DATABASE_URL, and has free connections and disk space.';

/** Begins the advice for what a slow database can cause, so that the reader tries nothing drastic first. */
export function delayFirst(nodes: Evidence['nodes']): string {
  const [delay] = checkDelays({ nodes });
  return delay === undefined ? '' : `First remove the delay that "disk" reports (${delay.message}). `;
}

export function checkDisk({ nodes }: Pick<Evidence, 'nodes'>): Finding[] {
  return nodes.flatMap(
    ({ status: { nodeId, storeTrouble, warnings = [], standby }, disk, metricsFailure, reachesMetrics }) => {
      const isDelayed = warnings.some(({ code }) => code === 'DATABASE_SLOW');
      const likelyCause = isDelayed ? 'The delay that is reported above may be the cause. ' : '';
      const repair = likelyCause + (standby === undefined ? REPAIR_STORE : REPAIR_DATABASE);
      if (typeof storeTrouble === 'string')
        return error([nodeId], `${nodeId} cannot use its store: ${storeTrouble}`, repair);
      const failure =
        warnings.find(({ code }) => code === 'STORE_CORRUPT') ?? warnings.find(({ code }) => code === 'STORE_FAILING');
      if (failure !== undefined)
        return error(
          [nodeId],
          `${nodeId}: ${failure.message}`,
          failure.code === 'STORE_CORRUPT'
            ? 'Check its disk. A node with peers rejoins by itself. For a single node, take a backup before it stops, and restore that. If the backup fails, keep the node running and see docs/operate/troubleshooting/node-warnings.md#store_corrupt.'
            : repair,
        );
      if (metricsFailure !== undefined)
        return unknown(
          [nodeId],
          `the metrics of ${nodeId} cannot be read: ${metricsFailure}`,
          `${likelyCause}Check the network to the node, or raise --timeout.`,
        );
      if (disk === null)
        return unknown(
          [nodeId],
          `the metrics of ${nodeId} cannot be read`,
          reachesMetrics === true
            ? `${likelyCause}Run doctor again, with every process in --endpoints.`
            : 'Allow /metrics in the proxy.',
        );
      // The time of a write includes its way to the database.
      if (isDelayed || !areWritesSlow(disk)) return [];
      const { writes, slowWrites, meanMs } = disk;
      return warning(
        [nodeId],
        `${nodeId} has a slow disk: log writes average ${Math.round(meanMs)} ms, and ${slowWrites} of ${writes} took over ${SLOW_WRITE_MS} ms`,
        'Move its store to a faster or less busy disk close to the node, and check that the node has enough CPU. On Postgres, the time also includes the network and the queue of a pooler.',
      );
    },
  );
}

function areWritesSlow({ writes, slowWrites, meanMs }: NonNullable<NodeEvidence['disk']>): boolean {
  const stalls = slowWrites >= MIN_SLOW_WRITES && slowWrites > writes * MAX_SLOW_SHARE;
  return stalls || (writes >= MIN_WRITES_FOR_MEAN && meanMs > MAX_MEAN_MS);
}

/** A delay fails the run only if writes are slow too. One slow login, as to a database that wakes up, must not stop a deploy. */
export function checkDelays({ nodes }: Pick<Evidence, 'nodes'>): Finding[] {
  return nodes.flatMap((node) =>
    findingsOfWarnings({ nodes: [node] }, ['DATABASE_SLOW'], {
      severity: node.disk !== null && areWritesSlow(node.disk) ? 'warning' : 'unknown',
      action:
        "The delay is on the way to the database, not in a disk. For a queue, give Latchkey a database role of its own, which gets its own pool. For a look-up, check the node's name servers. Otherwise check the network and the database's load.",
    }),
  );
}

export function checkBloat(evidence: Evidence): Finding[] {
  return findingsOfWarnings(evidence, ['STORE_BLOATED'], {
    severity: 'warning',
    action:
      'Let the long transactions in its database finish, or end them with pg_terminate_backend. The node then frees the space by itself.',
  });
}

/** The opt-out is deliberate, so it does not fail the run. */
export function checkDurability(evidence: Evidence): Finding[] {
  return findingsOfWarnings(evidence, ['DURABILITY_WAIVED'], {
    severity: 'unknown',
    action: 'Remove it, unless the storage of that server is durable without these settings.',
  });
}

export function checkQuota({ newest }: Evidence): Finding[] {
  const quota = newest?.quota;
  if (quota === undefined || quota.state === 'ok') return [];
  const { dataBytes, quotaBytes } = quota;
  const used = `${Math.floor((100 * dataBytes) / quotaBytes)}% of the quota is used (${sizeText(dataBytes)} of ${sizeText(quotaBytes)})`;
  const action =
    'Delete keys, run "latchkey config purge" on a namespace, or raise LATCHKEY_QUOTA_BYTES on every node.';
  return [
    quota.state === 'exceeded' ? error([], `${used}, so new data is refused`, action) : warning([], used, action),
  ];
}
