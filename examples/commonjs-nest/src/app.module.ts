import { Module, type BeforeApplicationShutdown } from '@nestjs/common';
import { connect, Latchkey, LiveConfig } from '@latchkey/sdk';
import { OrdersController } from './orders.controller';

const endpoints = (process.env.LATCHKEY_ENDPOINTS ?? 'http://127.0.0.1:7301').split(',');

@Module({
  controllers: [OrdersController],
  providers: [
    { provide: Latchkey, useFactory: () => connect({ endpoints }) },
    {
      provide: LiveConfig,
      inject: [Latchkey],
      useFactory: (client: Latchkey) => client.config('payments').live('limits'),
    },
  ],
})
export class AppModule implements BeforeApplicationShutdown {
  constructor(private readonly latchkey: Latchkey) {}

  // Nest waits for open connections after this hook, so a hung request does not delay its start.
  async beforeApplicationShutdown(): Promise<void> {
    await this.latchkey.shutdown();
  }
}
