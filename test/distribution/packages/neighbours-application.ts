/** The sources of a Nest application that uses Latchkey beside other packages. It injects by token, because esbuild emits no types. */
export const APPLICATION = {
  'src/orders.ts': `
import { Latchkey } from '@latchkey/sdk';
import { currentLock, Locked } from '@latchkey/sdk/nest';
import { Transactional as ClsTransactional, TransactionHost } from '@nestjs-cls/transactional';
import type { TransactionalAdapterTypeOrm } from '@nestjs-cls/transactional-adapter-typeorm';
import { Inject, Injectable } from '@nestjs/common';
import { DataSource } from 'typeorm';
import { Transactional } from 'typeorm-transactional';

export const id = () => process.pid;

@Injectable()
export class Orders {
  constructor(@Inject(DataSource) private readonly database: DataSource, @Inject(Latchkey) private readonly client: Latchkey) {}

  @Locked('orders/:1', { waitMs: 0 })
  async charge(user: { id: string }, id: string) {
    const { locks: held } = await this.client.listLocks('orders/');
    return held.find(({ holders }) => holders[0]?.fencingToken === currentLock().fencingToken)?.name;
  }

  private async add() {
    const [{ total }] = await this.database.query('SELECT total FROM counter');
    await this.database.query('UPDATE counter SET total = $1', [total + 1]);
  }

  @Locked('counter') @Transactional() async increment() { await this.add(); }
  @Transactional() @Locked('counter') async reversed() { await this.add(); }
  @Transactional() async callInTransaction() { await this.increment(); }
  @Locked('counter') async inCls() { await TransactionHost.getInstance<TransactionalAdapterTypeOrm>().tx.query('UPDATE counter SET total = total + 1'); }
  @ClsTransactional() async callInClsTransaction() { await this.inCls(); }
}`,

  'src/fronts.ts': `
import { Controller, Get, Inject, Param, UseFilters } from '@nestjs/common';
import { Args, Query, Resolver } from '@nestjs/graphql';
import { MessagePattern, Payload } from '@nestjs/microservices';
import { LatchkeyExceptionFilter } from '@latchkey/sdk/nest';
import { OpenFeatureClient, RequireFlagsEnabled, type Client } from '@openfeature/nestjs-sdk';
import { id as pid, Orders } from './orders.js';

@Controller()
export class Routes {
  constructor(@Inject(Orders) private readonly orders: Orders, @OpenFeatureClient() private readonly flags: Client) {}
  @Get('charge/:order') charge(@Param('order') order: string) { return this.orders.charge({ id: 'user' + pid() }, order); }
  @Get('call/:method') call(@Param('method') method: 'increment') { return this.orders[method](); }
  @Get('flag') flag() { return this.flags.getBooleanValue('beta', false); }
  @Get('beta') @RequireFlagsEnabled({ flags: [{ flagKey: 'beta' }] }) beta() { return 'beta'; }

  @MessagePattern('charge')
  @UseFilters(LatchkeyExceptionFilter)
  message(@Payload() order: string) { return this.charge(order); }
}

@Resolver()
export class Queries {
  constructor(@Inject(Orders) private readonly orders: Orders) {}
  @Query('charge') charge(@Args('order') order: string) { return this.orders.charge({ id: 'user' }, order); }
}`,

  'src/jobs.ts': `
import { ApplyConfig, ConfigHealth, CronOnce, LeaderOnly, type CronContext } from '@latchkey/sdk/nest';
import { Inject, Injectable } from '@nestjs/common';
import { HealthCheckService, HealthIndicatorService } from '@nestjs/terminus';
import { of, throwError } from 'rxjs';

@Injectable()
export class Jobs {
  private fault = 'none';
  constructor(
    @Inject(HealthCheckService) private readonly health: HealthCheckService,
    @Inject(HealthIndicatorService) private readonly indicators: HealthIndicatorService,
  ) {}

  @LeaderOnly('relay') async lead() { console.log('job: leader'); }
  @CronOnce('* * * * * *', { name: 'tick' }) tick({ fireTime }: CronContext) { console.log('job: tick', fireTime.getTime()); }

  @ApplyConfig('shop') apply({ fault = 'none' }) {
    this.fault = fault;
    console.log('job: apply', fault);
    return fault === 'apply' ? throwError(() => new Error('no room')) : of(null);
  }
  @ConfigHealth('shop') indicator() { return this.database('indicator').db.status === 'up'; }
  @ConfigHealth('shop') async check() { await this.health.check([() => this.database('check')]); }

  private database(fault: string) {
    const indicator = this.indicators.check('db');
    return this.fault === fault ? indicator.down() : indicator.up();
  }
}`,

  'src/main.ts': `
import 'reflect-metadata';
// Before GraphQL, as the guide says.
import { FlagsModule } from './flags.module.js';
import { LatchkeyExceptionFilter, LatchkeyModule } from '@latchkey/sdk/nest';
import { ClsPluginTransactional } from '@nestjs-cls/transactional';
import { TransactionalAdapterTypeOrm } from '@nestjs-cls/transactional-adapter-typeorm';
import { ApolloDriver } from '@nestjs/apollo';
import { Module } from '@nestjs/common';
import { APP_FILTER, NestFactory } from '@nestjs/core';
import { GraphQLModule } from '@nestjs/graphql';
import { ClientProxyFactory, Transport } from '@nestjs/microservices';
import { TerminusModule } from '@nestjs/terminus';
import { TypeOrmModule } from '@nestjs/typeorm';
import { ClsModule } from 'nestjs-cls';
import { firstValueFrom } from 'rxjs';
import { DataSource } from 'typeorm';
import { addTransactionalDataSource, initializeTransactionalContext } from 'typeorm-transactional';
import { Queries, Routes } from './fronts.js';
import { Jobs } from './jobs.js';
import { Orders } from './orders.js';

const [mode, argument = ''] = process.argv.slice(2);
const { ENDPOINT = '', DATABASE_URL: url, HTTP_PORT, TCP_PORT } = process.env;
const tcp = { transport: Transport.TCP as const, options: { host: '127.0.0.1', port: Number(TCP_PORT) } };

@Module({
  imports: [
    LatchkeyModule.forRoot({ endpoints: [ENDPOINT], runJobs: mode !== 'script' }),
    LatchkeyModule.forFeature([{ namespace: 'shop' }]),
    TypeOrmModule.forRootAsync({
      useFactory: () => ({ type: 'postgres', url }),
      dataSourceFactory: async (options) => addTransactionalDataSource(new DataSource(options!)),
    }),
    ClsModule.forRoot({
      plugins: [new ClsPluginTransactional({ adapter: new TransactionalAdapterTypeOrm({ dataSourceToken: DataSource }) })],
    }),
    GraphQLModule.forRoot({ driver: ApolloDriver, typeDefs: 'type Query { charge(order: String!): String }', playground: false }),
    TerminusModule,
    FlagsModule,
  ],
  controllers: [Routes],
  providers: [Orders, Queries, Jobs, { provide: APP_FILTER, useClass: LatchkeyExceptionFilter }],
})
class AppModule {}

const modes: Record<string, () => Promise<unknown>> = {
  async hybrid() {
    const app = (await NestFactory.create(AppModule)).enableShutdownHooks();
    app.connectMicroservice(tcp);
    await app.startAllMicroservices();
    await app.listen(Number(HTTP_PORT), '127.0.0.1');
  },
  async microservice() {
    const app = (await NestFactory.createMicroservice(AppModule, tcp)).enableShutdownHooks();
    await app.init();
    await app.listen();
  },
  async script() {
    const app = await NestFactory.createApplicationContext(AppModule);
    await app.get(Orders).increment();
    const client = ClientProxyFactory.create(tcp);
    console.log('reply:', JSON.stringify(await firstValueFrom(client.send('charge', argument)).catch((error) => error)));
    await Promise.all([client.close(), app.close()]);
  },
};

initializeTransactionalContext();
void modes[mode]().then(() => console.log('started'));`,
} as const;
