import type { Clock, Timer } from '@latchkey/replica';
import { ADMIN_ROLE, CLUSTER_IDENTITY, tokenIdOf, type IssueCommand, type StateReader } from '@latchkey/state-machine';
import type { Proposer } from '../cluster/proposer.js';
import type { NodeOptions } from '../node-options.js';
import type { PartLogger } from '../ports/loggers.js';
import { errorBodyOfReplica } from '../wire/wire-error.js';
import { principalOf } from './principal.js';

const RETRY_MS = 250;

export type ConfiguredTokensParts = {
  readonly options: Pick<NodeOptions, 'nodeId' | 'bootstrapToken' | 'recoveryToken'>;
  readonly reader: Pick<StateReader, 'auth'>;
  readonly proposer: Pick<Proposer, 'propose'>;
  readonly clock: Clock;
  readonly logger: PartLogger;
};

/** Installs the admin tokens in a node's settings. The log accepts each once, so a restart does not undo a revocation. */
export class ConfiguredTokens {
  /** The node must not serve as an open cluster, whatever it has applied so far. */
  readonly hasBootstrapToken: boolean;
  private readonly pending: IssueCommand[] = [];
  private installing: Promise<void> | null = null;
  private timer: Timer | null = null;
  private isStopped = false;

  constructor(private readonly parts: ConfiguredTokensParts) {
    const { nodeId: node, bootstrapToken = '', recoveryToken = '' } = parts.options;
    const common = { type: 'authIssue', roles: [ADMIN_ROLE], ttlMs: 0, force: false, node } as const;
    this.hasBootstrapToken = bootstrapToken !== '';
    if (this.hasBootstrapToken)
      this.pending.push({
        ...common,
        ...principalOf({ token: bootstrapToken }),
        reason: 'bootstrap',
        identity: 'admin',
      });
    if (recoveryToken !== '')
      this.pending.push({
        ...common,
        ...principalOf({ token: recoveryToken }),
        reason: 'recover',
        identity: 'recovery',
      });
  }

  /** Keeps trying in the background until there is a leader. */
  start(): void {
    void this.install().catch((error: unknown) => {
      if (errorBodyOfReplica(error) === null) throw error;
      if (!this.isStopped) this.timer = this.parts.clock.setTimer(RETRY_MS, () => this.start());
    });
  }

  stop(): void {
    this.isStopped = true;
    this.timer?.cancel();
  }

  /** @throws ReplicaError, WireError */
  install(): Promise<void> {
    this.installing ??= this.installPending().finally(() => (this.installing = null));
    return this.installing;
  }

  private async installPending(): Promise<void> {
    const { logger } = this.parts;
    for (const command of [...this.pending]) {
      const isNew = await this.propose(command);
      this.pending.shift();
      const details = { tokenId: tokenIdOf(command.credential) };
      if (command.reason === 'recover')
        logger.warn(
          `${isNew ? 'recovery token installed' : 'this recovery token was installed before and is ignored'}; unset LATCHKEY_RECOVERY_TOKEN`,
          details,
        );
      else if (isNew) logger.info('authentication enabled with the bootstrap token', details);
    }
  }

  private async propose(command: IssueCommand): Promise<boolean> {
    const { reader, proposer } = this.parts;
    if (command.reason === 'bootstrap' ? reader.auth.isEnabled : reader.auth.isSpent(command.credential)) return false;
    const { outcomes } = await proposer.propose([command], { type: 'none', credential: CLUSTER_IDENTITY });
    return outcomes[0]?.type !== 'refused';
  }
}
