import { LogStoreError } from '@latchkey/replica';
import { membersOf } from '../invariants/quorum.js';
import type { SimulatedNode } from '../node/simulated-node.js';
import type { Random } from '../world/random.js';
import type { World } from '../world/world.js';
import type { Operator } from './operator.js';
import { damagedNodes, isSafeToDamage } from './possible-memberships.js';

/** The mean time between two scrubs of a disk. */
const SCRUB_MEAN_MS = 1_500;

export type BitRotWorld = { readonly world: World; readonly random: Random; readonly operator: Operator };

/** Injects silent corruption into running nodes: damaged data on disk, or a diverged state hash. */
export class BitRot {
  constructor(private readonly context: BitRotWorld) {}

  /** Starts a periodic scrub on each node, which reports damage to its replica. Continues after the fault phase. */
  scrub(): void {
    const { world, random } = this.context;
    for (const node of world.nodes) {
      const scrubOnce = (): void => {
        const { damage } = node.disk.image;
        if (node.incarnation !== null && damage !== null && damage.type !== 'lost') {
          const { replica, process } = node.incarnation;
          const error = new LogStoreError('corrupt', `${damage.type} found by a look through the disk`);
          process.run(() => replica.storeFoundCorrupt(error));
        }
        world.queue.schedule(world.nowMs + random.exponential(SCRUB_MEAN_MS), scrubOnce);
      };
      world.queue.schedule(world.nowMs + random.exponential(SCRUB_MEAN_MS), scrubOnce);
    }
  }

  /** Damages an entry or a row. The node keeps running, because it reads its log and most rows only at startup. */
  strikeDisk(): void {
    const { random, world } = this.context;
    const node = this.victim();
    if (node === null) return;
    const damage = node.disk.image.damageAtRandom(random);
    if (damage !== null) world.note(node, 'rotten', damage.type);
  }

  /**
   * Makes a node report a state hash that differs from its peers'. The state itself stays correct: a node with a wrong
   * state would give clients wrong responses, which no implementation could prevent.
   */
  strikeState(): void {
    const node = this.victim();
    if (node?.incarnation === null || node === null) return;
    node.incarnation.hasDiverged = true;
    this.context.world.note(node, 'diverged');
  }

  /** Picks a random member. Returns null if it cannot be damaged now, such as when no healthy majority would remain. */
  private victim(): SimulatedNode | null {
    const { world, random, operator } = this.context;
    const members = membersOf(world.committed.membership);
    const node = random.pick(world.nodes.filter(({ id }) => members.has(id)));
    const isUsed = node.disk.image.identity.founders !== null && node.disk.image.hardState.currentTerm > 0;
    return operator.isBusy ||
      !isUsed ||
      damagedNodes(world).has(node.id) ||
      !isSafeToDamage(world, node.id, operator.possibleTargets)
      ? null
      : node;
  }
}
