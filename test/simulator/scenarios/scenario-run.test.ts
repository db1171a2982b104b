import { errorBody, type ErrorCode } from '@latchkey/contracts';
import { describe, expect, it } from 'vitest';
import { CommittedState } from './committed-state.js';
import { Interrupted, ScenarioRun, WrongResult, type ScenarioWorld } from './scenario-run.js';
import type { WireClient } from './wire-client.js';

const LEASE = '0000000000000001';

/**
 * Starts a run and returns a function that gives it the refusal. Judging a response needs no world and no connection.
 */
function refusal(state: CommittedState, code: ErrorCode): () => unknown {
  const run = new ScenarioRun({ state, counts: {} } as ScenarioWorld, {} as WireClient, 's1-1');
  return () => run.resultOf({ op: 'leaseKeepAlive', id: LEASE }, { error: errorBody(code, 'refused') });
}

describe('a scenario', () => {
  it('accepts LEASE_NOT_FOUND only if the lease is not live', () => {
    const state = new CommittedState();
    expect(refusal(state, 'LEASE_NOT_FOUND')).toThrow(Interrupted);
    state.leases.set(LEASE, 1_000);
    expect(refusal(state, 'LEASE_NOT_FOUND')).toThrow(WrongResult);
  });
});
