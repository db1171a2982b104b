import { setTimeout as delay } from 'node:timers/promises';
import { connect, type Latchkey, type PartitionContext } from '@latchkey/sdk';
import { z } from 'zod';
import { CONFIG_NAMESPACE, DEMO, GROUP } from './config.js';
import { makeOrders, type Order } from './make-orders.js';
import { openOrders } from './open-orders.js';
import type { OrdersStore } from './orders-store.js';
import type { FromWorker, ToWorker } from './worker-messages.js';

const CONNECTIONS = 3;
const IDLE_PAUSE_MS = 50;

const Settings = z.object({ batchSize: z.int().min(1) });

/** Works on the orders of its partitions. Everything here is what a service would do, but for the one marked stop. */
class Worker {
  #arrivedCount = 0;
  #stallNext = false;
  #goOn: () => void = () => undefined;

  constructor(
    private readonly name: string,
    private readonly latchkey: Latchkey,
    private readonly table: OrdersStore,
  ) {
    process.on('message', (message: ToWorker) => {
      if (message.type === 'arrived') this.#arrivedCount = message.count;
      else if (message.type === 'stallNext') this.#stallNext = true;
      else this.#goOn();
    });
  }

  async start(): Promise<void> {
    const settings = await this.latchkey.config(CONFIG_NAMESPACE).live('', {
      validate: Settings,
      apply: ({ batchSize }) => tell({ type: 'batchSize', value: batchSize }),
    });
    const group = this.latchkey.partitions(GROUP, {
      count: DEMO.partitions,
      settleMs: DEMO.settleMs,
      owner: this.name,
    });
    const orders = makeOrders().map((order, index) => ({ ...order, index, partition: group.nameFor(order.customer) }));
    await group.join<number>(async (partition) => {
      const own = orders.filter((order) => order.partition === partition.name);
      for (let position = partition.checkpoint ?? 0; !partition.signal.aborted;) {
        const [{ batchSize }, configRevision] = [settings.value, settings.revision];
        const batch = own.slice(position, position + batchSize).filter(({ index }) => index < this.#arrivedCount);
        if (batch.length === 0) {
          await delay(IDLE_PAUSE_MS);
          continue;
        }
        await this.table.recordBatch({ worker: this.name, configRevision, batchSize, taken: batch.length });
        for (const order of batch) await this.#handle(order, partition);
        await partition.save((position += batch.length));
      }
    });
    tell({ type: 'ready' });
  }

  async #handle({ id: orderId, handlingMs }: Order, { fencingToken, signal }: PartitionContext<number>): Promise<void> {
    const attempt = { orderId, worker: this.name, fencingToken };
    // The orders since the last checkpoint come again after a crash.
    if ((await this.table.claim(attempt)) !== 'claimed') return;
    await delay(handlingMs);
    const stalled = this.#stallNext;
    if (stalled) await this.#stall(orderId, fencingToken);
    // A careful worker would call assertHeld() here. This one writes whatever it was told meanwhile: the fencing token
    // has to be enough.
    const outcome = await this.table.process(attempt);
    if (stalled) tell({ type: 'lateWrite', orderId, outcome, knewLockWasLost: signal.aborted });
  }

  /** The one stop that no service would have: before the write, until the demo has frozen and thawed this process. */
  #stall(orderId: string, fencingToken: number): Promise<void> {
    this.#stallNext = false;
    tell({ type: 'holding', orderId, fencingToken });
    return new Promise((resolve) => (this.#goOn = resolve));
  }
}

function tell(message: FromWorker): void {
  process.send?.(message);
}

async function main(): Promise<void> {
  const name = process.argv[2] ?? 'w0';
  const endpoints = (process.env['DEMO_ENDPOINTS'] ?? '').split(',');
  // The demo has gone without saying goodbye.
  process.on('disconnect', () => process.exit(1));
  const latchkey = await connect({ endpoints, clientName: name, sessionTtlMs: DEMO.sessionTtlMs });
  const table = openOrders(process.env['DEMO_ORDERS_URL'] ?? '', CONNECTIONS);
  await new Worker(name, latchkey, table).start();
}

await main();
