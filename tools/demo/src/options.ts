import { parseArgs } from 'node:util';
import { assertPortsFree } from '../../../apps/cli/src/supervisor/free-ports.js';
import { DEMO } from './config.js';

/** Undefined leaves the choice to the demo, or for `storage` to `latchkey up`. */
export type DemoOptions = {
  readonly help: boolean;
  readonly storage: string | undefined;
  readonly clientPort: number | undefined;
  readonly peerPort: number | undefined;
};

const LAST_FIRST_PORT = 65_536 - DEMO.nodes;

export const USAGE = `Usage: npm run demo -- [options]

  --client-port <port>  of the first node; the others use the next ports (default: free ports from ${DEMO.firstPort} on)
  --peer-port <port>    the same, for the connections between the nodes
  --storage <kind>      postgres or embedded (default: postgres if it is installed)
  -h, --help            show this text`;

/** @throws Error if an option is unknown or invalid */
export function readOptions(args: readonly string[]): DemoOptions {
  const text = { type: 'string' } as const;
  const { values } = parseArgs({
    args: [...args],
    options: { 'client-port': text, 'peer-port': text, storage: text, help: { type: 'boolean', short: 'h' } },
  });
  const { storage, help = false } = values;
  if (storage !== undefined && storage !== 'postgres' && storage !== 'embedded')
    throw new Error('--storage must be postgres or embedded');
  const clientPort = parsePort('--client-port', values['client-port']);
  const peerPort = parsePort('--peer-port', values['peer-port']);
  if (clientPort !== undefined && peerPort !== undefined && Math.abs(clientPort - peerPort) < DEMO.nodes)
    throw new Error(
      `--client-port and --peer-port must be at least ${DEMO.nodes} apart, because each node needs one of each`,
    );
  return { help, storage, clientPort, peerPort };
}

/** `latchkey up` checks this too, but the demo would show its refusal as JSON. @throws Error that names a port in use */
export function assertChosenPortsFree({ clientPort, peerPort }: DemoOptions): Promise<void> {
  const needed = (kind: string, first: number | undefined) =>
    Array.from({ length: first === undefined ? 0 : DEMO.nodes }, (_, position) => ({
      host: '127.0.0.1',
      port: (first ?? 0) + position,
      purpose: `${kind}s of n${position + 1}`,
      option: `--${kind}-port`,
    }));
  return assertPortsFree([...needed('client', clientPort), ...needed('peer', peerPort)]);
}

function parsePort(option: string, text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  if (/^[1-9]\d*$/.test(text) && Number(text) <= LAST_FIRST_PORT) return Number(text);
  throw new Error(`${option} must be a whole number from 1 to ${LAST_FIRST_PORT}, not "${text}"`);
}
