import { expect, type TestContext } from 'vitest';
import { createLoggers } from '../../../apps/server/src/logging/part-logger.js';
import { startNode } from '../../../apps/server/src/application/node-process.js';
import { readSettings } from '../../../apps/server/src/settings/read-settings.js';
import type { NodeSettings } from '../../../apps/server/src/settings/settings.js';

/** One node in memory, stopped after the test. */
export async function start(
  { onTestFinished }: TestContext,
  variables: Record<string, string>,
  overrides: Partial<NodeSettings> = {},
): Promise<{ url: string; log: string[] }> {
  const settings = readSettings({ LATCHKEY_STORAGE: 'memory', LATCHKEY_CLIENT_PORT: '0', ...variables });
  const log: string[] = [];
  const loggers = createLoggers({
    nodeId: 'n1',
    levels: settings.logLevels,
    destination: { write: (line) => log.push(line) },
  });
  const node = await startNode({ ...settings, ...overrides }, loggers, {
    onFailed: (error) => expect.fail(String(error)),
    onRemoved: () => undefined,
  });
  onTestFinished(() => node.stop());
  await expect.poll(() => node.clusterNode.hasCaughtUp).toBe(true);
  return { url: node.url, log };
}
