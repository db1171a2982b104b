import { builtFile } from '../../../test/support/launcher/built-file.js';
import { Program } from '../../../test/support/launcher/program.js';
import { BUILT_CLI, UpCluster } from '../../../test/support/launcher/up-cluster.js';
import { DEMO } from './config.js';
import type { DemoOptions } from './options.js';

export type DemoCluster = { readonly up: UpCluster; readonly tookMs: number; readonly storage: string };

/** The demo's own nodes, on their own ports and data. */
export async function startCluster(
  { storage, clientPort, peerPort }: DemoOptions,
  onNote: (note: string) => void,
): Promise<DemoCluster> {
  const { nodes, dataDirectory: data, firstPort: preferredPort } = DEMO;
  const up = await UpCluster.launch({
    nodes,
    data,
    storage,
    preferredPort,
    clientPort,
    peerPort,
    flags: ['--fresh', '--json'],
    stderr: 'inherit',
  });
  const nextEvent = async (name: string): Promise<Readonly<Record<string, unknown>>> => {
    for (;;) {
      const event = await nextObject(up.program);
      if (event['event'] === name) return event;
    }
  };
  const ready = await nextEvent('ready');
  const reportDeaths = async (): Promise<never> => {
    for (;;)
      onNote(`"latchkey up" noticed that ${String((await nextEvent('died'))['node'])} died and is restarting it`);
  };
  // It rejects when `up` ends.
  reportDeaths().catch(() => undefined);
  return { up, tookMs: Number(ready['tookMs']), storage: String(ready['storage']) };
}

/** The database of the orders: one more embedded Postgres. It ends with the demo, however that ends, because its stdin closes. */
export async function startOrdersDatabase(): Promise<{ readonly program: Program; readonly url: string }> {
  const args = [builtFile(BUILT_CLI), 'postgres', '--data', `${DEMO.dataDirectory}-orders`, '--json'];
  const program = Program.node(args, { stdio: ['pipe', 'pipe', 'inherit'], detached: true });
  return { program, url: String((await nextObject(program))['url']) };
}

async function nextObject(program: Program): Promise<Readonly<Record<string, unknown>>> {
  const line = await program.nextLine().catch(() => {
    // It has said why on stderr.
    throw new Error('a program that the demo needs did not start');
  });
  return JSON.parse(line) as Readonly<Record<string, unknown>>;
}
