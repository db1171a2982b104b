import { readFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { expect } from 'vitest';
import { z } from 'zod';
import { VERSION } from '@latchkey/node-service';
import { connect } from '@latchkey/sdk';
import { CLI_ENTRY, runCli, start } from '../../support/cli.js';
import { scratchDirectory } from '../../support/scratch.js';
import { ServerCluster } from '../../support/server-cluster.js';
import { httpCall } from '../compatibility/http-call.js';
import { shapeOf } from '../compatibility/shape.js';
import { importReleasedSdk, RELEASE } from './released-build.js';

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
  ['lock held --wait-timeout 0s -- echo never', 4],
  ['locks held --json', 0],
  [`lease revoke ${LEASE}`, 0],
  ['locks held', 0],
  // One instance reads `fleet/limits`, accepts only numbers, and cannot apply 13.
  ['config set fleet/limits/max 1 --if-accepted', 0],
  ['config set fleet/limits/max many --if-accepted', 10],
  ['config set fleet/limits/max 2 --rollout 100% --bake 0s', 0],
  ['config set fleet/limits/max 13 --wait', 11],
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
const STREAMS = [
  'config watch shop --from-revision 8',
  'kv watch app/a --exact --from-revision 5',
  'elect scheduler me',
];
/** Of these, only the fields count. */
const SHAPES = ['status', 'member list', 'lease grant 30s', 'backup FILE'];

/** The output of each command line. */
type Transcript = Record<string, object>;
/** Which build plays each part. */
type Cast = Readonly<Record<'node' | 'cli' | 'instance', 'released' | 'current'>>;

/** What the released CLI printed on the released node. */
export const RECORD: URL = new URL(`records/cli-${RELEASE.version}.json`, import.meta.url);

/** Added fields pass. */
export function expectRecordedOutput(transcript: Transcript): void {
  const recorded = JSON.parse(readFileSync(RECORD, 'utf8')) as Transcript;
  expect(Object.keys(transcript), 'the script has changed; run npm run record:releases').toEqual(Object.keys(recorded));
  expect(transcript).toMatchObject(recorded);
}

/** Runs the script on a new node, and checks the exit codes. */
export async function playCliScript(cast: Cast): Promise<Transcript> {
  const cli = cast.cli === 'released' ? RELEASE.cli : CLI_ENTRY;
  const [sdk, version] =
    cast.instance === 'released' ? [await importReleasedSdk(), RELEASE.version] : [{ connect }, VERSION];
  await using cluster = await ServerCluster.prepare({ size: 1, storage: 'memory' });
  cluster.startNode('n1', cast.node === 'released' ? { entry: RELEASE.server } : {});
  const url = cluster.url(await cluster.leader());
  await httpCall(url, { method: 'POST', path: '/v1/leases', body: { id: LEASE, ttlMs: 3_600_000 } });
  await httpCall(url, { method: 'POST', path: '/v1/locks/held/acquire', body: { lease: LEASE } });
  await using instance = await sdk.connect({ endpoints: [url], clientName: 'orders', sessionTtlMs: 60_000 });
  await instance.config('fleet').live('limits', {
    validate: z.object({ max: z.int().optional() }),
    apply: ({ max }) => {
      if (max === 13) throw new Error('unlucky');
    },
  });

  const outputOf = async (args: readonly string[], exitCode = 0): Promise<string> => {
    const { code, stdout, stderr } = await runCli([url], args, cli);
    expect(code, `${args.join(' ')}: ${stderr}`).toBe(exitCode);
    return stdout;
  };
  const transcript: Transcript = {};
  for (const [position, [line, exitCode]] of SCRIPT.entries()) {
    const stdout = await outputOf(line.split(' '), exitCode);
    transcript[`${position + 1}. ${line}`] = line.includes('--json')
      ? portableJson(stdout, version)
      : { stdout: withoutTimes(stdout) };
  }
  for (const line of STREAMS) {
    const program = start([...line.split(' '), '--json', '--endpoints', url], {}, cli);
    transcript[line] = portableJson(await program.nextLine(), version);
    await program.stop('SIGKILL');
  }
  for (const line of SHAPES) {
    const args = line.split(' ').map((word) => (word === 'FILE' ? join(scratchDirectory(), 'backup') : word));
    transcript[line] = shapeOf(JSON.parse(await outputOf([...args, '--json'])));
  }
  return transcript;
}

/** Replaces what describes the instance's process, but only where the value is right. */
function portableJson(output: string, version: string): object {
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
