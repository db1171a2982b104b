import { randomUUID } from 'node:crypto';
import type { ProcessCluster } from '../cluster/process-cluster.js';
import { JsonConnection } from '../../support/measuring/json-connection.js';
import type { Faults } from './faults.js';
import { rest, type Tally } from './tally.js';

const POSTGRES_DOWN_MS = 2_000;
/** Time for a request to reach the socket of a frozen process. */
const SEND_MS = 100;
const MARK_PATH = '/v1/kv/takeover-mark';

type Scene = {
  readonly cluster: ProcessCluster;
  readonly tally: Tally;
  readonly active: string;
  readonly standbys: readonly string[];
};

const FAULTS: Readonly<Record<string, (scene: Scene) => Promise<void>>> = {
  'kill of the active process': (scene) => replace(scene, scene.active, 'SIGKILL'),
  'freeze of the active process': freeze,
  'planned stop': (scene) => replace(scene, scene.active, 'SIGTERM'),
  'kill of Postgres': (scene) => restartPostgres(scene, 'killPostgres'),
  'kill of a standby': (scene) => replace(scene, scene.standbys[0] ?? '', 'SIGKILL'),
  'restart of Postgres': (scene) => restartPostgres(scene, 'stopPostgres'),
};

/**
 * Faults of processes on one Postgres. No process can be spared, so the faults pause from a third of the run to its last
 * sixth, and the slopes come from that time.
 */
export function standbyFaults(cluster: ProcessCluster, tally: Tally, minutes: number): Faults {
  const kinds = Object.keys(FAULTS);
  return {
    kinds,
    intervalMs: Math.min(1, minutes / 24) * 60_000,
    isCalm: (minute) => minute > minutes / 3 && minute < (minutes * 5) / 6,
    strike: async (round, announce) => {
      const kind = kinds[round % kinds.length] ?? '';
      const active = await cluster.leader();
      announce(`${kind} (${active} is active)`);
      await FAULTS[kind]?.({ cluster, tally, active, standbys: cluster.ids.filter((id) => id !== active) });
      await cluster.leader();
      return kind;
    },
  };
}

async function replace({ cluster, tally }: Scene, id: string, signal: 'SIGKILL' | 'SIGTERM'): Promise<void> {
  const code = await cluster.member(id).endNode(signal);
  tally.check(signal === 'SIGKILL' || code === 0, `${id} exited with ${code} after ${signal}`);
  // The others must serve before the replacement starts, which could otherwise hide that they did not take over.
  await cluster.leader(cluster.ids.filter((each) => each !== id));
  cluster.member(id).startNode();
}

/** The process wakes up to a read of a key that its successor has changed. It may fail the read, but not serve its old value. */
async function freeze({ cluster, tally, active, standbys }: Scene): Promise<void> {
  const { pid } = cluster.member(active);
  if (pid === null) throw new Error(`${active} does not run`);
  const toFrozen = new JsonConnection(cluster.url(active));
  await toFrozen.call('PUT', MARK_PATH, { value: 'before' });
  const value = randomUUID();
  let checked: Promise<void>;
  process.kill(pid, 'SIGSTOP');
  try {
    const toSuccessor = new JsonConnection(cluster.url(await cluster.leader(standbys)));
    await toSuccessor.call('PUT', MARK_PATH, { value });
    await toSuccessor.close();
    checked = toFrozen.call<{ value: string }>('GET', MARK_PATH).then(
      (read) => tally.check(read.value === value, `${active} served an old value after its freeze`),
      () => tally.succeeded('read refused after a freeze'),
    );
    await rest(SEND_MS);
  } finally {
    process.kill(pid, 'SIGCONT');
  }
  await checked;
  await toFrozen.close();
}

async function restartPostgres({ cluster }: Scene, end: 'killPostgres' | 'stopPostgres'): Promise<void> {
  for (const id of cluster.storeIds) {
    await cluster.member(id)[end]();
    await rest(POSTGRES_DOWN_MS);
    await cluster.member(id).startPostgres();
  }
}
