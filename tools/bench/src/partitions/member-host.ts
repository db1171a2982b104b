// A process with one or more members, each on its own client. It reports when each handler starts and stops.
import { once } from 'node:events';
import { connect, type PartitionOptions } from '@latchkey/sdk';

export type HostOptions = {
  readonly endpoints: readonly string[];
  readonly sessionTtlMs: number;
  readonly members: number;
};
export type HostCommand = { readonly group: string; readonly join: PartitionOptions | null };
/** `atMs` is monotonic, and comparable between the processes of a machine. */
export type HandlerEvent = { readonly name: string; readonly isStart: boolean; readonly atMs: number };

const REPORT_MS = 100;

const { members, ...connection }: HostOptions = JSON.parse(process.argv[2] ?? '');
const clients = await Promise.all(Array.from({ length: members }, () => connect(connection)));
const events: HandlerEvent[] = [];
const note = (name: string, isStart: boolean): void =>
  void events.push({ name, isStart, atMs: Number(process.hrtime.bigint()) / 1e6 });
const report = (): unknown => events.length > 0 && process.connected && process.send?.(events.splice(0));

async function execute({ group, join }: HostCommand): Promise<void> {
  const calls = clients.map((client) =>
    join === null
      ? client.partitions(group).leave()
      : client.partitions(group, join).join(async ({ name, signal }) => {
          note(name, true);
          await once(signal, 'abort');
          note(name, false);
        }),
  );
  await Promise.all(calls);
  report();
  process.send?.('done');
}

setInterval(report, REPORT_MS);
process.on('message', (command: HostCommand) => void execute(command));
process.on('disconnect', () => void Promise.all(clients.map((client) => client.close())).finally(() => process.exit()));
process.send?.('done');
