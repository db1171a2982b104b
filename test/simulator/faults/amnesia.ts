import type { NodeId } from '@latchkey/raft';
import type { DiskImage } from '../disk/disk-image.js';
import { membersOf, voterSetsOf } from '../invariants/quorum.js';
import type { SimulatedNode } from '../node/simulated-node.js';
import type { Random } from '../world/random.js';
import type { World } from '../world/world.js';
import type { Operator } from './operator.js';
import { isSafeToDamage, possibleMemberships } from './possible-memberships.js';

const ROLL_BACK_CHANCE = 0.8;
const BACK_UP_INTERVAL_MS = 2_000;
/** The probability, per interval, that a new backup replaces the existing one. */
const BACK_UP_CHANCE = 0.1;

export type AmnesiaWorld = { readonly world: World; readonly random: Random; readonly operator: Operator };

/**
 * Replaces disks with empty ones or rolls them back to a backup, without telling the cluster. Affects only a minority.
 */
export class Amnesia {
  private readonly copies = new Map<NodeId, DiskImage>();

  constructor(private readonly context: AmnesiaWorld) {}

  /** Starts taking periodic backups. */
  begin(): void {
    const { queue, nowMs } = this.context.world;
    this.backUpAll();
    queue.schedule(nowMs + BACK_UP_INTERVAL_MS, () => this.begin());
  }

  strike(): void {
    const { world, random, operator } = this.context;
    const members = membersOf(world.committed.membership);
    const node = random.pick(world.nodes.filter(({ id }) => members.has(id)));
    const { image } = node.disk;
    const copy = this.copies.get(node.id);
    const memberships = possibleMemberships(world, operator.possibleTargets);
    // A node that has never participated has nothing to lose.
    const isUsed = image.identity.founders !== null && image.hardState.currentTerm > 0;
    if (
      operator.isBusy ||
      image.damage !== null ||
      !isUsed ||
      !isSafeToDamage(world, node.id, operator.possibleTargets)
    )
      return;
    node.crash({ peersLearn: random.chance(0.5) });
    if (copy !== undefined && random.chance(ROLL_BACK_CHANCE) && this.isNoticed(node, copy)) {
      world.note(node, 'rolled back', `to ${copy.lastIndex}`);
      const lostStarts = image.identity.epoch - copy.identity.epoch;
      image.lose(() => image.rollBackTo(copy));
      // Simulate restarts without contact to any peer, so that the store can reach the epoch that its peers recorded.
      for (let starts = random.integer(0, lostStarts + 1); starts > 0; starts -= 1) image.memory.claim();
    } else {
      world.note(node, 'lost its disk');
      const hasVote = memberships.some((membership) => voterSetsOf(membership).flat().includes(node.id));
      // The cluster does not rely on a non-voter's data, so a node that joined can simply join again.
      if (node.joins && !hasVote) node.exchangeDisk();
      else image.lose(() => node.exchangeDisk());
    }
  }

  /** Usually keeps the existing backup, so that a rollback loses more. */
  private backUpAll(): void {
    const { world, random } = this.context;
    for (const { id, disk } of world.nodes) {
      const isOfThisHistory = this.copies.get(id)?.identity.storeId === disk.image.identity.storeId;
      if (disk.image.damage !== null || (isOfThisHistory && !random.chance(BACK_UP_CHANCE))) continue;
      this.copies.set(id, disk.image.copy());
    }
  }

  /**
   * Whether all other voters can detect a rollback to this backup. They can restart at any time, so only their durable
   * records count. It is enough that each has recorded a claim made after the backup.
   */
  private isNoticed(node: SimulatedNode, { identity }: DiskImage): boolean {
    const { world } = this.context;
    const voters = world.committed.membership.voters.filter((id) => id !== node.id);
    const remembered = world.nodes
      .filter(({ id }) => voters.includes(id))
      .map(({ disk }) => disk.image.identity.peers.get(node.id));
    return remembered.every((record) => record?.storeId === identity.storeId && record.epoch > identity.epoch);
  }
}
