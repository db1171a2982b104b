import type { Clock, ProcessEntry, Timer } from '@latchkey/replica';
import { ADMIN_ROLE, CLUSTER_IDENTITY, tokenIdOf, type IssueCommand, type StateReader } from '@latchkey/state-machine';
import type { Proposer } from '../cluster/log/proposer.js';
import type { NodeOptions } from '../options/node-options.js';
import type { PartLogger } from '../ports/loggers.js';
import { BEAT_MS } from '../options/election-times.js';
import { errorBodyOfReplica } from '../wire/wire-error.js';
import { principalOf } from './principal.js';

const RETRY_MS = 250;

export type ConfiguredTokensParts = {
  readonly options: Pick<NodeOptions, 'nodeId' | 'bootstrapToken' | 'recoveryToken' | 'requiresAuth' | 'standbys'>;
  readonly reader: Pick<StateReader, 'auth'>;
  readonly proposer: Pick<Proposer, 'propose'>;
  readonly clock: Clock;
  readonly logger: PartLogger;
};

type TokenHashes = NonNullable<ProcessEntry['build']['tokenHashes']>;

export function tokenHashesOf({
  bootstrapToken = '',
  recoveryToken = '',
}: Pick<NodeOptions, 'bootstrapToken' | 'recoveryToken'>): TokenHashes {
  return {
    ...(bootstrapToken !== '' && { bootstrap: principalOf({ token: bootstrapToken }).credential }),
    ...(recoveryToken !== '' && { recover: principalOf({ token: recoveryToken }).credential }),
  };
}

/** Installs the admin tokens in a node's settings. The log accepts each once, so a restart does not undo a revocation. */
export class ConfiguredTokens {
  /** The node must not serve as an open cluster, whatever it has applied so far. */
  readonly requiresAuth: boolean;
  private readonly pending: IssueCommand[] = [];
  private readonly seen = new Set<string>();
  private installing: Promise<void> | null = null;
  private timer: Timer | null = null;
  private isStopped = false;

  constructor(private readonly parts: ConfiguredTokensParts) {
    const own = tokenHashesOf(parts.options);
    this.requiresAuth = own.bootstrap !== undefined || parts.options.requiresAuth === true;
    this.enqueue(own);
  }

  /** Keeps trying in the background until there is a leader, and keeps checking the standbys. */
  start(): void {
    const repeatAfter = (delayMs: number): void => {
      if (!this.isStopped) this.timer = this.parts.clock.setTimer(delayMs, () => this.start());
    };
    void this.install().then(
      () => this.parts.options.standbys && repeatAfter(BEAT_MS),
      (error: unknown) => {
        if (errorBodyOfReplica(error) === null) throw error;
        repeatAfter(RETRY_MS);
      },
    );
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

  private enqueue(hashes: TokenHashes): void {
    const { nodeId: node } = this.parts.options;
    for (const reason of ['bootstrap', 'recover'] as const) {
      const credential = hashes[reason];
      if (credential === undefined || this.seen.has(reason + credential)) continue;
      this.seen.add(reason + credential);
      const identity = reason === 'bootstrap' ? 'admin' : 'recovery';
      this.pending.push({
        type: 'authIssue',
        roles: [ADMIN_ROLE],
        ttlMs: 0,
        force: false,
        node,
        credential,
        reason,
        identity,
      });
    }
  }

  private async installPending(): Promise<void> {
    const { logger, options } = this.parts;
    // A standby's token would otherwise take effect at some later takeover. Entries in a copied database are never live.
    for (const { liveness, build } of options.standbys?.processes() ?? [])
      if (liveness === 'live') this.enqueue(build.tokenHashes ?? {});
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
