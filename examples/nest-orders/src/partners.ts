import { setTimeout } from 'node:timers/promises';
import { LiveConfig } from '@latchkey/sdk/nest';
import { Injectable, Logger } from '@nestjs/common';
import type { Settings } from './settings.js';

/** Simulates slow outside services. A fence cannot undo such calls: real ones need the order's id as an idempotency key. */
@Injectable()
export class Partners {
  private readonly logger = new Logger(Partners.name);

  constructor(@LiveConfig('orders') private readonly settings: LiveConfig<Settings>) {}

  async authorizePayment(id: number): Promise<void> {
    this.logger.log(`authorizing order ${id}`);
    await setTimeout(this.settings.value.partnerDelayMs);
  }

  async bookParcel(id: number): Promise<string> {
    this.logger.log(`booking a parcel for order ${id}`);
    await setTimeout(this.settings.value.partnerDelayMs);
    return `${process.pid}-${id}`;
  }
}
