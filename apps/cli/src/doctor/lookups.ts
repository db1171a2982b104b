// A process runs only two look-ups at a time, cannot cancel one, and cannot exit before each has ended. With a dead name
// server, a third endpoint would time out behind the first two. So a child process looks up all of them at once.
import { execFile } from 'node:child_process';
import { getDefaultResultOrder, type LookupAddress } from 'node:dns';
import { hostNameOf, pinLookup } from '@latchkey/network';
import type { HttpOptions } from '../client/http-client.js';

type Lookup = {
  readonly host: string;
  readonly durationMs: number;
  readonly addresses: LookupAddress[];
  readonly failure: { readonly code: string; readonly message: string } | null;
};

/** By host name. */
export type Lookups = ReadonlyMap<string | null, Lookup>;

/** A module that `NODE_OPTIONS` preloads may print too. */
const MARK = 'latchkey-lookups ';
/** The time that the child gets to start. */
const START_MS = 10_000;

/** Prints a `Lookup` for each host. Only a signal ends a process whose look-up hangs. */
const PROGRAM = `
  const dns = require('node:dns');
  const { hosts, timeoutMs, order } = JSON.parse(process.argv[1]);
  dns.setDefaultResultOrder(order);
  const lookUp = (host) => new Promise((resolve) => {
    const startMs = performance.now();
    const end = (error, addresses = []) => resolve({
      host, addresses, durationMs: Math.round(performance.now() - startMs),
      failure: error ? { code: error.code, message: error.message } : null,
    });
    setTimeout(end, timeoutMs, { code: 'EAI_AGAIN', message: 'timeout after ' + timeoutMs + ' ms (waiting for the DNS look-up)' });
    dns.lookup(host, { all: true, hints: process.platform === 'win32' ? 0 : dns.ADDRCONFIG }, end);
  });
  Promise.all(hosts.map(lookUp)).then((found) =>
    process.stdout.write('${MARK}' + JSON.stringify(found) + '\\n', () => process.kill(process.pid, 'SIGKILL')));`;

/** Looks up the endpoints once, and gives the results to all requests of `work`. */
export async function withLookups<Result>(
  { endpoints, timeoutMs }: HttpOptions,
  work: (lookups: Lookups) => Promise<Result>,
): Promise<Result> {
  const hosts = [...new Set(endpoints.flatMap((endpoint) => hostNameOf(endpoint) ?? []))];
  // Where no child can run, each request looks its host up, and reports its own failure.
  const found = hosts.length === 0 ? [] : await lookUpInChild(hosts, timeoutMs).catch(() => []);
  const releases = found.map(({ host, addresses, failure }) =>
    pinLookup(host, { addresses, error: failure && Object.assign(new Error(), failure) }),
  );
  try {
    return await work(new Map(found.map((lookup) => [lookup.host, lookup])));
  } finally {
    for (const release of releases) release();
  }
}

async function lookUpInChild(hosts: readonly string[], timeoutMs: number): Promise<readonly Lookup[]> {
  const input = JSON.stringify({ hosts, timeoutMs, order: getDefaultResultOrder() });
  // libuv gives half of its threads to look-ups.
  const env = { ...process.env, UV_THREADPOOL_SIZE: String(2 * hosts.length) };
  const options = { env, timeout: timeoutMs + START_MS, killSignal: 'SIGKILL' } as const;
  const output = await new Promise<string>((resolve) => {
    execFile(process.execPath, ['--input-type=commonjs', '--eval', PROGRAM, input], options, (_killed, stdout) =>
      resolve(stdout),
    );
  });
  return JSON.parse(output.split(MARK)[1]?.split('\n')[0] ?? '[]');
}
