import { nodeId, type NodeId } from '@latchkey/raft';
import type { ReplicaStatus } from '@latchkey/replica';
import { describe, expect, it } from 'vitest';
import { ADMISSION_PATIENCE_MS, AdmissionWait } from './admission-wait.js';

function waiting(connectedPeers: readonly NodeId[], voters: readonly NodeId[] = [nodeId('n1'), nodeId('n2')]) {
  const status: { phase: ReplicaStatus['phase']; isRestoring: boolean; isFounding: boolean } & Pick<
    ReplicaStatus,
    'connectedPeers' | 'membership'
  > = {
    phase: 'admitting',
    isRestoring: false,
    isFounding: true,
    connectedPeers,
    membership: { voters, votersOutgoing: [], learners: [] },
  };
  const time = { nowMs: 0 };
  const warnings: string[] = [];
  const wait = new AdmissionWait({
    clock: { nowMs: () => time.nowMs },
    replica: { status: () => status },
    logger: { warn: (message) => void warnings.push(message) },
  });
  const lookAt = (nowMs: number): void => {
    time.nowMs = nowMs;
    wait.look();
  };
  return { status, warnings, lookAt };
}

describe('a node that waits to be let in', () => {
  it('says once that it may have been removed, when nobody speaks to it', () => {
    const { warnings, lookAt } = waiting([]);
    lookAt(ADMISSION_PATIENCE_MS - 1);
    expect(warnings).toEqual([]);
    lookAt(ADMISSION_PATIENCE_MS);
    lookAt(2 * ADMISSION_PATIENCE_MS);
    expect(warnings).toEqual([expect.stringContaining('was removed while it was down')]);
  });

  it('names the others when they are there and have not said yes', () => {
    const { warnings, lookAt } = waiting([nodeId('n2')]);
    lookAt(ADMISSION_PATIENCE_MS);
    expect(warnings).toEqual([expect.stringContaining('waiting for peers')]);
  });

  it.each([true, false])('speaks of a first start only with an unused store: %s', (isFirst) => {
    const { status, warnings, lookAt } = waiting([nodeId('n2')]);
    status.isFounding = isFirst;
    lookAt(ADMISSION_PATIENCE_MS);
    expect(warnings.map((text) => text.includes('first start'))).toEqual([isFirst]);
  });

  it('says that somebody has to add it, when it joins', () => {
    const { warnings, lookAt } = waiting([], []);
    lookAt(ADMISSION_PATIENCE_MS);
    expect(warnings).toEqual([expect.stringContaining('"latchkey member add"')]);
  });

  it('does not blame its peers while it loads its state', () => {
    const { status, warnings, lookAt } = waiting([nodeId('n2')]);
    status.isRestoring = true;
    lookAt(ADMISSION_PATIENCE_MS);
    status.isRestoring = false;
    lookAt(ADMISSION_PATIENCE_MS + 1);
    expect(warnings).toEqual([]);
  });

  it('says nothing once it takes part', () => {
    const { status, warnings, lookAt } = waiting([]);
    status.phase = 'running';
    lookAt(ADMISSION_PATIENCE_MS);
    expect(warnings).toEqual([]);
  });
});
