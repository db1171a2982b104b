import { logIndex, nodeId, term, type LogEntry, type NodeId } from '@latchkey/raft';
import { commandOfEnvelope, envelopeOfStoppedNode, proposedAtMsOfEnvelope, type LogEnd } from '@latchkey/replica';
import {
  BEHAVIOURS,
  CURRENT_BEHAVIOUR,
  encodeCommandBatch,
  StateMachine,
  type ApplyResult,
  type Behaviour,
  type Command,
} from '@latchkey/state-machine';
import { contentsOf } from '../../standbys/simulated-preview.js';
import type { SimulatedDatabase } from './simulated-database.js';
import type { StoryClock } from './story-clock.js';

export const NODE_ID: NodeId = nodeId('n1');

/** The workload of one term: it appends commands to a store's log, and applies them to the real state machine. */
export class LogWriter {
  readonly machine: StateMachine = new StateMachine();
  logEnd: LogEnd | null = null;

  constructor(
    private readonly database: SimulatedDatabase,
    private readonly clock: StoryClock,
  ) {}

  start(version: number = CURRENT_BEHAVIOUR): this {
    const { disk } = this.database;
    const { rows, tail } = contentsOf(disk);
    if (disk.checkpoint !== null) {
      const restore = this.machine.beginRestore();
      restore.add(rows);
      restore.finish(disk.checkpoint.meta);
    }
    for (const entry of tail) this.apply(entry);
    disk.claim();
    disk.hardState = { currentTerm: term(disk.hardState.currentTerm + 1), votedFor: NODE_ID };
    this.run({ type: 'clusterUpdate', version, quotaBytes: 0 }, BEHAVIOURS.clusterVersion);
    return this;
  }

  run(command: Command, behaviour: Behaviour = CURRENT_BEHAVIOUR): ApplyResult | null {
    const { database, clock } = this;
    const { currentTerm } = database.disk.hardState;
    clock.tick();
    const batch = encodeCommandBatch({ origin: { type: 'none' }, commands: [command] }, behaviour);
    const data = envelopeOfStoppedNode(batch, currentTerm, clock.wallTimeMs());
    const entry: LogEntry = { type: 'command', index: logIndex(database.end.lastIndex + 1), term: currentTerm, data };
    database.disk.entries.push(entry);
    this.logEnd = database.end;
    return this.apply(entry);
  }

  private apply(entry: LogEntry): ApplyResult | null {
    if (entry.type !== 'command') return null;
    const { data } = entry;
    return this.machine.apply({
      index: entry.index,
      term: entry.term,
      proposedAtMs: proposedAtMsOfEnvelope(data),
      command: commandOfEnvelope(data),
    });
  }
}
