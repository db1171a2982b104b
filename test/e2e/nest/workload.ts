import { Module } from '@nestjs/common';
import type { ConfigChange } from '@latchkey/sdk';
import {
  CronOnce,
  currentLock,
  LatchkeyModule,
  LeaderOnly,
  LiveConfig,
  Locked,
  OnConfigChange,
  type CronContext,
  type HeldLock,
  type LeaderContext,
} from '../../../apps/sdk/src/nest/index.js';
import { random } from './random.js';

export const pause = (maxMs: number) => new Promise((resolve) => setTimeout(resolve, random() * maxMs));

type Holder = HeldLock & { readonly isShared: boolean };

/** What all replicas of one run have done. */
export class Observer {
  readonly violations: string[] = [];
  readonly fireTimes = new Set<number>();
  entries = 0;
  readonly #inside = new Map<string, Set<Holder>>();

  check(holds: boolean, violation: string) {
    if (!holds) this.violations.push(`${new Date().toISOString()} ${violation}`);
  }

  /** A holder whose signal has aborted no longer counts: fencing tokens guard against it. */
  async inside(name: string, { limit = 1, isShared = false }, work: () => unknown) {
    const holder = { ...currentLock(), isShared };
    const holders = this.#inside.get(name) ?? new Set();
    this.#inside.set(name, holders);
    const others = [...holders].filter((other) => !other.signal.aborted && !(isShared && other.isShared));
    this.check(others.length < limit, `${others.length + 1} callers are inside ${name}`);
    this.check(
      [...holders].every(({ fencingToken }) => fencingToken !== holder.fencingToken),
      `two callers have one token of ${name}`,
    );
    holders.add(holder);
    this.entries += 1;
    try {
      await work();
    } finally {
      holders.delete(holder);
    }
  }
}

/** Uses every decorator. */
export class Worker {
  phase: 'starting' | 'up' | 'down' = 'starting';
  isLeading = false;
  lastChange: number | null = null;
  lastLayeredChange: unknown = null;
  observer!: Observer;

  constructor(@LiveConfig('shop') readonly settings: LiveConfig<{ count: number }>) {}

  async onApplicationBootstrap() {
    await pause(1_500);
    this.phase = 'up';
  }

  async onModuleDestroy() {
    this.phase = 'down';
    await pause(1_500);
  }

  async work(what: string, maxMs: number) {
    this.observer.check(this.phase === 'up', `${what} began while its provider was ${this.phase}`);
    await pause(maxMs);
    this.observer.check(this.phase === 'up', `${what} ended while its provider was ${this.phase}`);
  }

  @Locked('orders/:0', { waitMs: 3_000 })
  async write(id: number, meanwhile?: () => void) {
    await this.observer.inside(`orders/${id}`, {}, () =>
      this.work('write', 300)
        .then(meanwhile)
        .then(() => pause(100)),
    );
  }

  @Locked('orders/:0', { mode: 'read', waitMs: 3_000 })
  async read(id: number) {
    await this.observer.inside(`orders/${id}`, { isShared: true }, () => this.work('read', 300));
  }

  @Locked('printers', { permits: 2, waitMs: 3_000 })
  async print() {
    await this.observer.inside('printers', { limit: 2 }, () => this.work('print', 600));
  }

  @Locked('ledger', { waitMs: 3_000, reentrant: true })
  async post() {
    await this.observer.inside('ledger', {}, () => this.work('ledger', 300));
  }

  @LeaderOnly('relay')
  async relay({ signal }: LeaderContext) {
    await this.observer.inside('relay', {}, async () => {
      this.isLeading = true;
      while (!signal.aborted) await this.work('relay', 400);
      this.isLeading = false;
    });
  }

  @LeaderOnly('relay', { autoStart: false })
  async poll() {
    await this.work('poll', 100);
  }

  @CronOnce('* * * * * *', { name: 'report' })
  async report({ fireTime }: CronContext) {
    const { observer } = this;
    observer.check(!observer.fireTimes.has(fireTime.getTime()), `${fireTime.toISOString()} started twice`);
    observer.fireTimes.add(fireTime.getTime());
    await observer.inside('report', {}, () => this.work('report', 500));
  }

  @OnConfigChange('shop')
  async changed({ value }: ConfigChange<number>) {
    const { observer, lastChange, settings } = this;
    observer.check(lastChange === null || value === lastChange + 1, `change ${value} followed ${lastChange}`);
    observer.check(
      settings.value.count >= Number(value) || settings.staleMs > 0,
      `the live value lacks change ${value}`,
    );
    this.lastChange = value;
    await this.work('changed', 100);
  }

  @OnConfigChange(['base', 'shop'])
  async layersChanged({ value }: ConfigChange) {
    this.lastLayeredChange = value;
    await this.work('layersChanged', 100);
  }
}

@Module({ imports: [LatchkeyModule.forFeature([{ namespace: 'shop' }])], providers: [Worker] })
export class WorkerModule {}
