import { hostname } from 'node:os';
import { join } from 'node:path';
import { expect } from 'vitest';
import { z } from 'zod';
import { VERSION } from '@latchkey/node-service';
import type { Latchkey } from '@latchkey/sdk';
import { runCli, start } from '../../support/cli.js';
import { scratchDirectory } from '../../support/scratch.js';
import { ServerCluster } from '../../support/server-cluster.js';
import { httpCall } from '../compatibility/http-call.js';
import { shapeOf } from '../compatibility/shape.js';
import { isAtLeast } from '../releases.js';
import { CURRENT_BUILD, type Build } from './program-builds.js';
import type { Release } from './released-build.js';

const LEASE = '00000000000000aa';

/** Command lines, run in this order, with their exit codes. */
const SCRIPT: readonly (readonly [string, number])[] = [
  ['kv put app/a hello', 0],
  [`kv put app/b leased --lease ${LEASE} --json`, 0],
  ['kv put app/a again --if-revision 0', 5],
  ['kv get app/a', 0],
  ['kv range app/ --json', 0],
  ['kv delete app/a', 0],
  ['kv get app/a', 4],
  ['config set shop/max 100', 0],
  ['config set shop/max {"a":[1]} --json', 0],
  ['config rollback shop/max --to 6', 0],
  ['config get shop/max', 0],
  ['config list shop', 0],
  ['config history shop/max --json', 0],
  ['lock job -- printenv LATCHKEY_FENCING_TOKEN', 0],
  ['lock held --wait 0s -- echo never', 4],
  ['locks held --json', 0],
  [`lease revoke ${LEASE}`, 0],
  ['locks held', 0],
];

/** One instance reads `fleet/limits`, and accepts only numbers. */
const SCRIPT_SINCE_0_3: typeof SCRIPT = [
  ...SCRIPT,
  ['config set fleet/limits/max 1 --check', 0],
  ['config set fleet/limits/max many --check', 10],
  ['config set fleet/limits/max 2 --rollout 100% --bake 0s', 0],
  ['config set fleet/limits/max many --wait', 11],
  ['config undo fleet --wait', 0],
  ['config status fleet --json', 0],
  ['config namespaces', 0],
  ['config export fleet --format env', 0],
  ['rollout list --json', 0],
  ['instances --json', 0],
  ['elections --json', 0],
  ['unlock held', 4],
];

/** Of these commands, the first event counts. */
const STREAMS = ['config watch shop --from-revision 8', 'kv watch app/a --key --from-revision 5', 'elect scheduler me'];
/** Of these, only the fields count. */
const SHAPES = ['status', 'member list', 'lease grant 30s', 'backup FILE'];

/** The output of each command line. */
export type Transcript = Record<string, object>;

export const scriptOf = (release: Release): typeof SCRIPT => (isAtLeast(release, '0.3.0') ? SCRIPT_SINCE_0_3 : SCRIPT);

/** Runs the script on a new node, and checks the exit codes. */
export async function playCliScript(script: typeof SCRIPT, build: Build): Promise<Transcript> {
  await using cluster = await ServerCluster.prepare({ size: 1, storage: 'memory' });
  cluster.startNode('n1', build.node);
  const url = cluster.url(await cluster.leader());
  await httpCall(url, { method: 'POST', path: '/v1/leases', body: { id: LEASE, ttlMs: 3_600_000 } });
  await httpCall(url, { method: 'POST', path: '/v1/locks/held/acquire', body: { lease: LEASE } });
  await using _instance = script === SCRIPT ? null : await startInstance(build, url);

  const outputOf = async (args: readonly string[], exitCode = 0): Promise<string> => {
    const { code, stdout, stderr } = await runCli([url], args, build.cli);
    expect(code, `${args.join(' ')}: ${stderr}`).toBe(exitCode);
    return stdout;
  };
  const transcript: Transcript = {};
  for (const [position, [line, exitCode]] of script.entries()) {
    const stdout = await outputOf(line.split(' '), exitCode);
    transcript[`${position + 1}. ${line}`] = line.includes('--json')
      ? portableJson(stdout, build)
      : { stdout: withoutTimes(stdout) };
  }
  for (const line of STREAMS) {
    const program = start([...line.split(' '), '--json', '--endpoints', url], {}, build.cli);
    transcript[line] = portableJson(await program.nextLine(), build);
    await program.stop('SIGKILL');
  }
  for (const line of SHAPES) {
    const args = line.split(' ').map((word) => (word === 'FILE' ? join(scratchDirectory(), 'backup') : word));
    transcript[line] = shapeOf(JSON.parse(await outputOf([...args, '--json'])));
  }
  return transcript;
}

async function startInstance({ sdk }: Build, url: string): Promise<Latchkey> {
  const instance = await sdk.connect({ endpoints: [url], clientName: 'orders', sessionTtlMs: 60_000 });
  await instance.config('fleet').live('limits', { validate: z.object({ max: z.int().optional() }) });
  return instance;
}

/** Replaces what describes the instance's process, but only where the value is right. */
function portableJson(output: string, build: Build): object {
  const version = build === CURRENT_BUILD ? VERSION : build.version;
  const own: Record<string, unknown> = { host: hostname(), pid: process.pid, version };
  const text = withoutTimes(output.replaceAll(`(${hostname()}, pid ${process.pid})`, '(<host>, pid <pid>)'));
  return JSON.parse(text, (name, value: unknown) => (own[name] === value ? `<${name}>` : value)) as object;
}

/** Also without the ids of sessions, which are random. */
function withoutTimes(output: string): string {
  return output
    .replaceAll(/\d{4}-\d\d-\d\d[T ][\d:.]+Z?/g, '<time>')
    .replaceAll(/(?<="(sinceMs|remainingMs|\w+AtMs|phaseSinceMs)": ?)\d+/g, '0')
    .replaceAll(new RegExp(`(?!${LEASE})\\b[0-9a-f]{16}\\b`, 'g'), '<session>');
}
