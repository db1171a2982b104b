import { nodeId } from '@latchkey/raft';
import { expect, it, onTestFinished, vi } from 'vitest';
import { startNode, testClusterId, testSecret } from '../test-support/transport-harness.js';
import { checkHello, createHello, peerProtocolVersion, welcomedVersion } from './peer-handshake.js';

const NEXT_CLUSTER_VERSION = 100;

vi.mock(import('./peer-handshake.js'), async (original) => {
  const real = await original();
  const protocolVersionFor = (version: number): number =>
    version === NEXT_CLUSTER_VERSION ? real.peerProtocolVersion + 1 : real.protocolVersionFor(version);
  return { ...real, protocolVersionFor };
});

const identityOf = (name: string, minVersion: number) => ({
  nodeId: nodeId(name),
  clusterId: testClusterId,
  secret: testSecret,
  minVersion: () => minVersion,
});

it('agrees on the newest protocol with a node that also offers older ones, as 1.0 does when it is held back', () => {
  const dialler = identityOf('n2', 8);
  const hello = createHello(dialler, { to: nodeId('n1'), channel: 'main' }, 'challenge');
  const verdict = checkHello(hello, identityOf('n1', peerProtocolVersion), nodeId, 'challenge');
  expect(verdict.accepted && welcomedVersion(verdict.welcome, dialler, hello, 'challenge')).toBe(peerProtocolVersion);
});

it('disconnects and refuses a peer whose protocol is too old for a raised cluster version', async () => {
  const first = await startNode('n1', { n2: 'none' });
  const second = await startNode('n2', { n1: first.url() });
  onTestFinished(async () => void (await Promise.all([first.transport.close(), second.transport.close()])));
  await expect.poll(() => first.events).toEqual(['up n2']);
  first.transport.requireClusterVersion?.(NEXT_CLUSTER_VERSION);
  await expect.poll(() => second.warnings.join()).toContain('refused this node: peer protocol version');
  expect(first.events).toEqual(['up n2', 'down n2']);
});
