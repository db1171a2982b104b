import { hasCode, type Latchkey, type Lock, type Rollout } from '@latchkey/sdk-core';
import { SdkClient } from '../clients/sdk-client.js';
import { OUTAGES, type FleetWorld } from './fleet-world.js';
import { CONTESTED_KEYS, drawProposal, writesOf, type Proposal } from './proposal.js';

const MEAN_THINK_MS = 300;
/** An occasional long pause, so that canaries must notice the end of a roll-out without being woken by the next one. */
const LONG_THINK_MS = 2_500;
const MEAN_PATIENCE_MS = 500;
const POLL_MS = 100;
const INTERFERENCES = ['promote', 'abort', 'overwrite', 'schema', 'unlock', 'writeNearby', 'revoke'] as const;

type Interference = (typeof INTERFERENCES)[number];

/** Starts one roll-out after another in a namespace, and interferes with some of them. */
export class FleetOperator {
  private count = 0;
  private isRevoked = false;

  constructor(
    private readonly context: FleetWorld,
    private readonly sdk: SdkClient,
    private readonly namespace: string,
  ) {}

  /** The last roll-out is left to end by itself. */
  async run(): Promise<void> {
    const { world, random } = this.context;
    while (!world.areFaultsOver && !this.isRevoked) {
      await world.sleep(random.chance(0.2) ? LONG_THINK_MS : random.exponential(MEAN_THINK_MS));
      const core = await this.sdk.opened();
      if (core === null) continue;
      const latchkey = SdkClient.publicApiOf(core);
      await this.tolerating(random.chance(0.15) ? this.write(latchkey, CONTESTED_KEYS) : this.rollOut(latchkey));
    }
    await this.sdk.close();
  }

  private async rollOut(latchkey: Latchkey): Promise<void> {
    const { world, random, ledger } = this.context;
    const proposal = drawProposal(random, this.namespace, `${this.sdk.options.name}-r${(this.count += 1)}`);
    const { token, plan } = proposal;
    ledger.proposals.set(token, proposal);
    const interference = random.chance(0.45) ? random.pick(INTERFERENCES) : null;
    const lock = interference === 'unlock' ? await latchkey.lock(token).acquire({ waitMs: 0 }) : null;

    const detail = `${token} ${JSON.stringify(plan)} ${proposal.poison} ${interference}`;
    world.trace.note(world.nowMs, null, 'roll-out', { detail });
    const options = {
      ...plan,
      comment: token,
      strict: random.chance(0.2),
      ...(lock === null ? {} : { ifLockHeld: lock }),
    };
    const rollout = await latchkey.config(this.namespace).rollout(writesOf(proposal), options);
    if (interference !== null) {
      await world.sleep(random.exponential(MEAN_PATIENCE_MS));
      await this.tolerating(this.interfere(interference, { latchkey, proposal, rollout, lock }));
    }
    while (ledger.withToken(token)?.endRevision === null && !world.areFaultsOver) await world.sleep(POLL_MS);
  }

  private interfere(
    interference: Interference,
    {
      latchkey,
      proposal,
      rollout,
      lock,
    }: { latchkey: Latchkey; proposal: Proposal; rollout: Rollout; lock: Lock | null },
  ): Promise<unknown> {
    switch (interference) {
      case 'promote':
        proposal.isForced = true;
        return rollout.promote();
      case 'abort':
        return rollout.abort();
      case 'overwrite':
        return this.write(latchkey, [...proposal.writes.keys()]);
      case 'schema':
        return latchkey.config(this.namespace).setSchema('limits/', { maxLength: 100 + this.count });
      case 'unlock':
        return lock?.release() ?? Promise.resolve();
      case 'writeNearby':
        return this.write(latchkey, ['limits/other', 'flags/other']);
      case 'revoke':
        return this.loseGrants(proposal);
    }
  }

  private async loseGrants(proposal: Proposal): Promise<void> {
    const { identities, ledger } = this.context;
    this.isRevoked = true;
    await identities.revoke(this.sdk.options.name);
    proposal.isDisowned = ledger.withToken(proposal.token)?.endRevision === null;
  }

  /** An ordinary write to one of these keys. */
  async write(latchkey: Latchkey, keys: readonly string[]): Promise<void> {
    const { random } = this.context;
    const [config, key] = [latchkey.config(this.namespace), random.pick(keys)];
    await (random.chance(0.2) ? config.delete(key) : config.set(key, `${this.sdk.options.name}-w${(this.count += 1)}`));
  }

  private async tolerating(request: Promise<unknown>): Promise<void> {
    try {
      await request;
    } catch (error) {
      if (hasCode(error, 'CONFLICT', 'NO_INSTANCES', 'LOCK_NOT_HELD', 'LOCK_HELD', 'STRICT_REFUSED')) return;
      this.sdk.expect(error, OUTAGES);
    }
  }
}
