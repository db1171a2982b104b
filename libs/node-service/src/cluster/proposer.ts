import type { ProposeOptions, Replica } from '@latchkey/replica';
import {
  encodeCommandBatch,
  versionOfCommand,
  type ApplyResult,
  type Command,
  type CommandOrigin,
} from '@latchkey/state-machine';
import type { ClusterVersion } from '../upgrade/cluster-version.js';

const SCRATCH_BYTES = 64 * 1024;
const NO_ORIGIN: CommandOrigin = { type: 'none' };

/** Puts commands into the replicated log. */
export class Proposer {
  /** The replica copies each batch at once, and an array of its own for each would cost more than encoding it. */
  private readonly scratch = new Uint8Array(SCRATCH_BYTES);

  constructor(
    private readonly replica: () => Pick<Replica<ApplyResult>, 'propose'>,
    private readonly version: Pick<ClusterVersion, 'current' | 'require'>,
  ) {}

  /** Whether the command needs a newer cluster version than this node has applied. */
  isGated(command: Command): boolean {
    return versionOfCommand(command) > this.version.current;
  }

  /** One log entry. Outcomes come in the order of the commands. @throws ReplicaError, or WireError if one is gated */
  propose(
    commands: readonly Command[],
    origin: CommandOrigin = NO_ORIGIN,
    options?: ProposeOptions,
  ): Promise<ApplyResult> {
    const gated = commands.find((command) => this.isGated(command));
    if (gated !== undefined) {
      const raised = this.version.require('this operation', versionOfCommand(gated));
      return raised.then(() => this.propose(commands, origin, options));
    }
    return this.replica().propose(
      encodeCommandBatch({ origin, commands }, this.version.current, this.scratch),
      options,
    );
  }
}
