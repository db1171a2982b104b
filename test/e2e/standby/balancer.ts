import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { freePorts } from '../../support/launcher/free-ports.js';
import { Program } from '../../support/launcher/program.js';
import { scratchDirectory } from '../../support/scratch.js';

/** HAProxy in front of these ports, with a health check. It is stopped after the test. */
export async function startBalancer(ports: readonly number[]) {
  const [port] = await freePorts(1);
  const path = join(scratchDirectory(), 'haproxy.cfg');
  const lines = [
    'listen latchkey',
    'mode http',
    `bind 127.0.0.1:${port}`,
    'balance roundrobin',
    'option redispatch 1',
    'option httpchk GET /readyz',
    'stats uri /balancer',
    ...['connect 2s', 'client 60s', 'server 60s'].map((limit) => `timeout ${limit}`),
    ...ports.map((each) => `server p${each} 127.0.0.1:${each} check inter 1s fall 2 rise 1`),
  ];
  writeFileSync(path, `${lines.join('\n')}\n`);
  const haproxy = new Program('haproxy', ['-db', '-f', path]);
  onTestFinished(async () => void (await haproxy.stop()));
  const url = `http://127.0.0.1:${port}`;
  const table = async () => (await fetch(`${url}/balancer;csv`)).text();
  return { url, uses: (each: number) => expect.poll(table).toMatch(new RegExp(`p${each},.*,UP,.*L7OK`)) };
}
