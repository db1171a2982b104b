import { setTimeout } from 'node:timers/promises';
import { ApplyConfig, ConfigHealth } from '@latchkey/sdk/nest';
import { Injectable, Logger } from '@nestjs/common';
import type { Settings } from './settings.js';

/** A canary whose partners take longer is unhealthy. */
const SLOW_CALL_MS = 1_000;

/** Simulates slow outside services. A fence cannot undo such calls: real ones need the order's id as an idempotency key. */
@Injectable()
export class Partners {
  private readonly logger = new Logger(Partners.name);
  private delayMs = 0;

  /** A real service would rebuild its HTTP client here, and throw if it cannot. */
  @ApplyConfig('orders')
  configure({ partnerDelayMs }: Settings): void {
    this.delayMs = partnerDelayMs;
  }

  /** Asked while this replica is the canary of a roll-out. */
  @ConfigHealth('orders')
  async respondsInTime(): Promise<boolean> {
    return Promise.race([this.call().then(() => true), setTimeout(SLOW_CALL_MS, false)]);
  }

  async authorizePayment(id: number): Promise<void> {
    this.logger.log(`authorizing order ${id}`);
    await this.call();
  }

  async bookParcel(id: number): Promise<string> {
    this.logger.log(`booking a parcel for order ${id}`);
    await this.call();
    return `${process.pid}-${id}`;
  }

  private call(): Promise<void> {
    return setTimeout(this.delayMs);
  }
}
