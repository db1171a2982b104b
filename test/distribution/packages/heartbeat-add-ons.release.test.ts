import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { readSource, ROOT } from '../../repo/rules/source-files.js';
import { buildSdkPackage } from '../../support/package-install.js';

const FOLDER = 'dist/sdk-package/dist';

it('keeps bufferutil out of the heartbeat thread, whose end during that load would abort the process', async () => {
  await buildSdkPackage();
  const scripts = readdirSync(join(ROOT, FOLDER), { recursive: true, encoding: 'utf8' })
    .filter((path) => /\.[cm]?js$/.test(path))
    .flatMap((path) => readSource(join(FOLDER, path)).split('\n'))
    .filter((line) => line.includes('parentPort') && line.includes('Sec-WebSocket-Key'));
  expect(scripts.length).toBeGreaterThan(0);
  expect(scripts.some((script) => script.includes('bufferutil'))).toBe(false);
});
