import { existsSync } from 'node:fs';
import { get } from 'node:http';
import { resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { freePorts } from '../../../../test/support/launcher/free-ports.js';
import { Program, type Variables } from '../../../../test/support/launcher/program.js';
import { BUILT_CLI } from '../../../../test/support/launcher/up-cluster.js';

const POLL_MS = 10;
const READY_LIMIT_MS = 60_000;

const LOCK_SCRIPT = `
  const { connect } = await import(process.argv[1]);
  const latchkey = await connect({ endpoints: [process.env.LATCHKEY_ENDPOINTS] });
  await latchkey.lock('start').run(() => console.log('held'));
  await latchkey.close();`;

/** Starts the programs of one checkout. */
export class TimedStarts {
  private readonly cli: string;
  private readonly server: string;
  private readonly sdk: string;

  constructor(
    checkout: string,
    private readonly settings: Variables,
  ) {
    const built = (file: string): string => {
      const path = resolve(checkout, 'dist', file);
      if (!existsSync(path)) throw new Error(`${path} is missing; run \`npm run pack\` in that checkout`);
      return path;
    };
    this.cli = built(BUILT_CLI);
    this.server = built('server/bundle/main.js');
    this.sdk = pathToFileURL(built('sdk-package/dist/index.mjs')).href;
  }

  /** Starts a node with the image's flags, and then each client against it. @returns milliseconds by title */
  async round(): Promise<Record<string, number>> {
    const [port] = await freePorts(1);
    const url = `http://127.0.0.1:${port}`;
    const env = { ...this.settings, LATCHKEY_CLIENT_PORT: String(port) };
    const client = { LATCHKEY_ENDPOINTS: url };
    const script = ['--input-type=module', '--eval', LOCK_SCRIPT, this.sdk];
    const emptyMs = await runMs(['--eval', ''], {}, '');
    const fromMs = performance.now();
    const node = Program.node(['--max-semi-space-size=8', '--enable-source-maps', this.server], { env });
    try {
      while (!(await isReady(url))) {
        node.assertRuns();
        if (performance.now() - fromMs > READY_LIMIT_MS) throw new Error(`the node is not ready:\n${node.output}`);
        await sleep(POLL_MS);
      }
      const readyMs = performance.now() - fromMs;
      return {
        'an empty process': emptyMs,
        'a node on Postgres, until it is ready': readyMs,
        // This includes whatever the node has left for its first client.
        'the first kv put': await runMs([this.cli, 'kv', 'put', 'start', 'stored'], client, ''),
        'kv get': await runMs([this.cli, 'kv', 'get', 'start'], client, 'stored'),
        'a script with one lock': await runMs(script, client, 'held'),
      };
    } finally {
      await node.stop();
    }
  }
}

async function runMs(args: readonly string[], env: Variables, expected: string): Promise<number> {
  const fromMs = performance.now();
  const { code, stdout, stderr } = await Program.node(args, { env }).ended;
  if (code !== 0 || !stdout.includes(expected)) throw new Error(`${args.join(' ')} failed: ${stdout}${stderr}`);
  return performance.now() - fromMs;
}

/** `fetch` would take noticeable CPU from the starting node. */
function isReady(url: string): Promise<boolean> {
  return new Promise((answer) => {
    const request = get(`${url}/readyz`, { agent: false }, (response) => answer(response.resume().statusCode === 200));
    request.on('error', () => answer(false));
  });
}
