import { ConflictException, Controller, Param, Post } from '@nestjs/common';
import { Latchkey, LiveConfig } from '@latchkey/sdk';

@Controller('orders')
export class OrdersController {
  constructor(
    private readonly latchkey: Latchkey,
    private readonly limits: LiveConfig<{ max?: number }>,
  ) {}

  @Post(':id/charge')
  async charge(@Param('id') id: string): Promise<{ fencingToken: number; limit: number }> {
    await using lock = await this.latchkey.lock(`orders/${id}`).tryAcquire();
    if (lock === null) throw new ConflictException('this order is being charged');
    return { fencingToken: lock.fencingToken, limit: this.limits.value?.max ?? 0 };
  }
}
