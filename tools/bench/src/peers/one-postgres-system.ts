import { withRuntimeSettings } from '../../../../apps/cli/src/supervisor/node-runtime.js';
import { builtFile } from '../../../../test/support/launcher/built-file.js';
import { nodeIds, placeNode, type NodePlace } from '../../../../test/support/launcher/nodes.js';
import { waitFor } from '../../../../test/support/wait-for.js';
import { activeUrl } from '../../../../test/support/measuring/active-process.js';
import { LatchkeyCluster, NO_QUOTA, type RunningNode } from './latchkey-cluster.js';
import { latchkeySystem } from './latchkey-system.js';
import { MemberGroup, type MemberPlan } from './member-group.js';
import { SinglePostgres } from './single-postgres.js';
import type { System } from './system.js';

const PROCESSES = 2;
const SETTLE_LIMIT_MS = 180_000;
/** What three nodes allow together. With standbys, one limit counts the clients of all processes. */
const MAX_CONNECTIONS = 30_000;

/** An active process, which counts as the leader, and a standby. */
export const onePostgresSystem: System = {
  ...latchkeySystem,
  name: 'one-postgres',
  title: 'Latchkey on one Postgres, with a standby',
  isReplicated: false,
  create: async (directory) =>
    new OnePostgresCluster(
      directory,
      await SinglePostgres.create(directory),
      await Promise.all(nodeIds(PROCESSES).map(placeNode)),
    ),
};

class OnePostgresCluster extends LatchkeyCluster {
  #group: MemberGroup | null = null;

  constructor(
    private readonly directory: string,
    private readonly postgres: SinglePostgres,
    private readonly places: readonly NodePlace[],
  ) {
    super();
  }

  members(): readonly RunningNode[] {
    const otherPids = this.postgres.pid === null ? [] : [this.postgres.pid];
    return this.places.flatMap(({ id, clientUrl }) => {
      const member = this.#group?.running().find((each) => each.id === id);
      return member === undefined ? [] : [{ ...member, clientUrl, otherPids }];
    });
  }

  settledLeader(): Promise<RunningNode> {
    const findActive = async (): Promise<RunningNode | undefined> => {
      const url = await activeUrl(this.places.map(({ clientUrl }) => clientUrl));
      return this.members().find(({ clientUrl }) => clientUrl === url);
    };
    return waitFor('an active process and its standby', findActive, SETTLE_LIMIT_MS, () => this.#group?.assertAllRun());
  }

  async revive(): Promise<void> {
    const databaseUrl = await this.postgres.revive();
    this.#group ??= new MemberGroup(
      this.directory,
      this.places.map((place) => this.#planOf(place, databaseUrl)),
    );
    await this.#group.revive();
  }

  async halt(): Promise<void> {
    await this.#group?.halt();
    await this.postgres.stop();
  }

  #planOf({ id, clientPort }: NodePlace, databaseUrl: string): MemberPlan {
    const env = withRuntimeSettings({
      ...NO_QUOTA,
      XDG_STATE_HOME: this.directory,
      LATCHKEY_STANDBY: 'true',
      LATCHKEY_DATABASE_URL: databaseUrl,
      LATCHKEY_CLIENT_HOST: '127.0.0.1',
      LATCHKEY_CLIENT_PORT: String(clientPort),
      LATCHKEY_MAX_CONNECTIONS: String(MAX_CONNECTIONS),
    });
    return {
      id,
      command: process.execPath,
      arguments: ['--enable-source-maps', builtFile('server/bundle/main.js')],
      env,
    };
  }
}
