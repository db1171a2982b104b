// @module-tag helm
// @module-tag linux
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { freePorts } from '../../support/launcher/free-ports.js';
import { scratchDirectory } from '../../support/scratch.js';
import { renderInstall } from './api-server.js';
import { podOf } from './chart.js';
import { LoopbackPods } from './loopback-pods.js';

const ORDINALS = [0, 1, 2];

it('after an uninstall, a majority of the hooks do not wait for the DNS names that are gone', async () => {
  const [client] = await freePorts(3);
  const release = await renderInstall({ storage: { type: 'embedded' }, ports: { client, peer: client + 1 } });
  await using pods = new LoopbackPods(release);
  for (const ordinal of ORDINALS) pods.start(ordinal);
  await pods.waitFor('readinessProbe', ...ORDINALS);
  const [, ...command] = podOf(release).containers[0].lifecycle.preStop.exec.command;
  const options = JSON.parse(command.pop());
  const accountDirectory = scratchDirectory();
  const logFile = join(accountDirectory, 'log');
  writeFileSync(logFile, '');

  await Promise.all(
    ORDINALS.map(async (ordinal) => {
      // A pod still finds itself, in /etc/hosts.
      const endpoints = ORDINALS.map(() => `https://127.0.0.1:${client + 2}`).with(ordinal, options.endpoints[ordinal]);
      await pods.exec(ordinal, ...command, JSON.stringify({ ...options, endpoints, accountDirectory, logFile }));
      await pods.stop(ordinal);
    }),
  );

  // The first hook cannot know yet that the others stop too. Its wait ends with their majority.
  const log = readFileSync(logFile, 'utf8');
  expect(log).not.toContain('failed');
  expect(log.match(/cluster DNS/g)?.length ?? 0).toBeLessThanOrEqual(1);
});
