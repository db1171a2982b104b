// @module-tag posix
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as pause } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import { Program } from '../../support/launcher/program.js';

const wrapped = (node: string): string[] => ['tools/idle-if-removed.sh', 'sh', '-c', node];

describe('the command of a Compose node', () => {
  it.each([0, 1, 4, 6])('exits with code %i, so that Docker restarts it', (code) => {
    expect(spawnSync('sh', wrapped(`exit ${code}`)).status).toBe(code);
  });

  it('forwards SIGTERM and waits for the node', async () => {
    const child = spawn('sh', wrapped('trap "sleep 0.1; exit 7" TERM; echo up; while :; do sleep 0.05; done'));
    await once(child.stdout, 'data');
    child.kill();
    expect(await once(child, 'close')).toEqual([7, null]);
  });

  it('repeats a SIGTERM that the node has missed', async () => {
    const child = spawn('sh', wrapped('trap "trap - TERM" TERM; echo up; for i in $(seq 400); do sleep 0.05; done'));
    await once(child.stdout, 'data');
    child.kill();
    expect(await once(child, 'exit')).toEqual([143, null]);
  });

  it('idles after a removal until it is stopped', async () => {
    const idler = new Program('sh', wrapped('exit 5'));
    await idler.printed(/removed from the cluster/);
    // A script that does not idle ends meanwhile.
    await pause(300);
    expect(idler.runs).toBe(true);
    expect(await idler.stop()).toBe(0);
  });
});
