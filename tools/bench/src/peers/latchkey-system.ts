import { execFile } from 'node:child_process';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { UpCluster } from '../../../../test/support/launcher/up-cluster.js';
import { LatchkeyCluster, NO_QUOTA, type RunningNode } from './latchkey-cluster.js';
import type { System } from './system.js';

/** Three nodes, each on a Postgres of its own, brought up by `latchkey up` as a user would. */
export const latchkeySystem: System = {
  name: 'latchkey',
  title: 'Latchkey on Postgres',
  abilities: ['kv', 'lock', 'watch', 'leader', 'http', 'sessions', 'settings'],
  missing: () => null,
  version: workingTree,
  create: async (directory) => new ThreeNodes(join(directory, 'data'), 'postgres'),
};

export const embeddedSystem: System = {
  ...latchkeySystem,
  name: 'embedded',
  title: 'Latchkey on the embedded store',
  create: async (directory) => new ThreeNodes(join(directory, 'data'), 'embedded'),
};

class ThreeNodes extends LatchkeyCluster {
  #up: UpCluster | null = null;

  constructor(
    private readonly data: string,
    private readonly storage: 'postgres' | 'embedded',
  ) {
    super();
  }

  members(): readonly RunningNode[] {
    return (this.#up?.nodes() ?? []).flatMap(({ id, clientUrl, process: node, postgres }) =>
      node === null ? [] : [{ id, clientUrl, pid: node.pid, otherPids: postgres === null ? [] : [postgres.pid] }],
    );
  }

  async settledLeader(): Promise<RunningNode> {
    const id = (await this.#up?.settledLeader())?.id;
    return this.members().find((member) => member.id === id) ?? Promise.reject(new Error('the leader has ended'));
  }

  /** `up` itself starts a node again that has died. */
  async revive(): Promise<void> {
    this.#up ??= await UpCluster.launch({
      data: this.data,
      storage: this.storage,
      variables: NO_QUOTA,
    });
    this.#up.revive();
  }

  async halt(): Promise<void> {
    await this.#up?.stop();
  }
}

/** The commit that was built, as far as git knows. */
async function workingTree(): Promise<string> {
  const folder = dirname(fileURLToPath(import.meta.url));
  const asked = promisify(execFile)('git', ['describe', '--always', '--dirty'], { cwd: folder });
  return asked.then(
    ({ stdout }) => stdout.trim(),
    () => 'unknown',
  );
}
