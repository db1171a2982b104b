import { setTimeout } from 'node:timers/promises';
import type { ConfigChange } from '@latchkey/sdk';
import { CronOnce, LeaderOnly, OnConfigChange, type CronContext, type LeaderContext } from '@latchkey/sdk/nest';
import { Injectable, Logger } from '@nestjs/common';
import { OrdersStore } from './orders.store.js';
import { Partners } from './partners.js';

const POLL_INTERVAL_MS = 200;

@Injectable()
export class OrdersWorker {
  private readonly logger = new Logger(OrdersWorker.name);

  constructor(
    private readonly store: OrdersStore,
    private readonly partners: Partners,
  ) {}

  @LeaderOnly('shipping', { progressTimeoutMs: 60_000 })
  async shipPaidOrders({ signal, progress }: LeaderContext): Promise<void> {
    await this.store.raiseFence('shipping');
    while (!signal.aborted) {
      progress();
      const order = await this.store.orders.findOne({ where: { state: 'paid' }, order: { id: 'ASC' } });
      if (order === null) {
        await setTimeout(POLL_INTERVAL_MS);
        continue;
      }
      const parcel = await this.partners.bookParcel(order.id);
      await this.store.fencedUpdate('shipping', order.id, { state: 'shipped', parcel });
    }
  }

  @CronOnce(process.env['REPORT_SCHEDULE'] ?? '*/10 * * * * *', { name: 'orders-report' })
  async report({ fireTime }: CronContext): Promise<void> {
    this.logger.log(`report for ${fireTime.toISOString()}`);
    await this.store.reports.insert({ time: fireTime, shipped: await this.store.orders.countBy({ state: 'shipped' }) });
  }

  @OnConfigChange('orders')
  logChange(change: ConfigChange): void {
    // If the changes of a long outage are gone, one reset has the present values instead.
    const entries = change.type === 'reset' ? change.entries : [change];
    for (const { key, value } of entries) this.logger.log(`${change.type} ${JSON.stringify({ [key]: value })}`);
  }
}
