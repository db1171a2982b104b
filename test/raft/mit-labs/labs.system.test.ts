import { describe, it } from 'vitest';
import { seededRandom } from '../../../libs/raft/src/random-source.js';
import { LabCluster } from './lab-cluster.js';
import { CHECKPOINT_EVERY_COMMANDS } from './lab-constants.js';
import { agreementStories } from './stories/agreement.js';
import { budgetStories } from './stories/budgets.js';
import { electionStories } from './stories/elections.js';
import { persistenceStories } from './stories/persistence.js';
import { snapshotStories } from './stories/snapshots.js';

const SEED = 65_840;
const SEED_LIMIT = 2 ** 31;

describe.each([
  ['3A, elections', electionStories],
  ['3B, agreement', agreementStories],
  ['3B, what it costs', budgetStories],
  ['3C, persistence', persistenceStories],
  ['3D, snapshots', snapshotStories],
])('MIT 6.5840 Lab %s', (_, stories) => {
  for (const story of stories) {
    it(story.name, async ({ annotate }) => {
      const cluster = new LabCluster({
        size: story.servers,
        isReliable: story.isUnreliable !== true,
        checkpointEvery: story.makesSnapshots === true ? CHECKPOINT_EVERY_COMMANDS : null,
        seed: Math.floor(seededRandom(SEED, story.name)() * SEED_LIMIT),
      });
      const figures: string[] = [];
      await cluster.run(() => story.tell(cluster, (figure) => figures.push(figure)));
      for (const figure of figures) await annotate(figure);
    });
  }
});
