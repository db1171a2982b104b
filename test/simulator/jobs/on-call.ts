import type { Latchkey } from '@latchkey/sdk';
import type { LatchkeyErrorCode } from '@latchkey/sdk-core';
import { compare } from '../../../apps/sdk/src/kv/comparison.js';
import { operation } from '../../../apps/sdk/src/kv/operation.js';
import { SdkClient } from '../clients/sdk-client.js';
import { OUTAGES } from '../fleet/fleet-world.js';
import { JOB } from './job-truth.js';
import type { JobWorld } from './job-world.js';

const FIRST_NUMBER = 100_000;
const MEAN_PATIENCE_MS = 1_000;

/** The operator. As with the CLI, each command has a client of its own. */
export class OnCall {
  private commandCount = 0;

  constructor(private readonly context: JobWorld) {}

  async run(): Promise<void> {
    const { world, truth, audit, random, note } = this.context;
    const recent = truth.runs.slice(-6).map(({ fireMs }) => fireMs);
    const past = [...recent, truth.nowMs - 1_234].filter((ms) => ms < truth.nowMs);
    const request = audit.controls.requested(random.chance(0.35) ? random.pick(past) : null);
    const fireTime = request.fireMs === null ? undefined : new Date(request.fireMs);
    const code = await this.command('run', async (api) => {
      if (random.chance(0.15)) void world.sleep(random.exponential(MEAN_PATIENCE_MS)).then(() => api.close());
      const result = await api.job(JOB).run({ comment: request.comment, fireTime });
      note('job request ends', `${request.comment} ${result.outcome}`);
      audit.controls.answered(request, result);
    });
    if (code !== null) audit.controls.refused(request, code);
  }

  async control(name: 'pause' | 'resume' | 'remove'): Promise<void> {
    const { controls } = this.context.audit;
    const control = controls.sent(name);
    controls.ended(control, await this.command(name, (api) => api.job(JOB)[name]({ comment: control.comment })));
  }

  async dismiss(fireMs?: number): Promise<void> {
    const fireTime = fireMs === undefined ? undefined : new Date(fireMs);
    const comment = this.context.audit.periods.dismissing(fireMs);
    await this.command('dismiss', (api) => api.job(JOB).dismiss({ fireTime, comment }));
  }

  /** Deletes the holder's queue entry, so that a late request cannot hit another holder. */
  async unlock(lock: string): Promise<void> {
    const [holder] = this.context.truth.keys.queueOf(lock);
    if (holder === undefined) return;
    const { key, createRevision } = holder;
    this.context.exclusion.forced(createRevision);
    this.context.truth.unlockedTokens.add(createRevision);
    await this.command('unlock', ({ kv }) =>
      kv.txn().if(compare(key).createRevision.equals(createRevision)).then(operation.delete(key)).commit(),
    );
  }

  /** Resolves to the code of the error, or to null. */
  private async command(name: string, act: (api: Latchkey) => Promise<unknown>): Promise<LatchkeyErrorCode | null> {
    const { newClient, truth, audit, note } = this.context;
    const serial = (this.commandCount += 1);
    const jobClock = truth.calendar.clockOf(
      () => sdk.machine,
      () => 0,
    );
    const sdk: SdkClient = newClient(`o${serial}`, FIRST_NUMBER + serial, { jobClock });
    audit.idle.caused();
    const core = await sdk.opened();
    if (core === null) return 'UNAVAILABLE';
    try {
      await act(SdkClient.publicApiOf(core));
      note(`job ${name} done`);
      return null;
    } catch (error) {
      note(`job ${name} refused`, String(error));
      return sdk.expect(error, [...OUTAGES, 'CONFLICT', 'NOT_FOUND', 'CLIENT_CLOSED']);
    } finally {
      await sdk.close();
    }
  }
}
