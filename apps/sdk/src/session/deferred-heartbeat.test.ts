import { describe, expect, it, vi } from 'vitest';
import type { Heartbeat } from '../ports/heartbeat.js';
import { ManualHeartbeat } from '../test-support/lease-world.js';
import { DeferredHeartbeat } from './deferred-heartbeat.js';

const POLICY = { maxStallMs: 1, sessionTtlMs: 2, session: null, instance: null };

function defer(optional = {}) {
  const real = Object.assign(new ManualHeartbeat(), optional);
  const create = vi.fn<() => Heartbeat>(() => real);
  return { real, create, deferred: new DeferredHeartbeat(create, {}) };
}

const optionalMethods = () => ({ setHistory: vi.fn<() => void>(), setStallPolicy: vi.fn<() => void>() });

describe.each(['before', 'after'])('what a deferred heartbeat is told %s its start', (when) => {
  function tell(optional: object) {
    const { real, deferred } = defer(optional);
    if (when === 'after') deferred.start();
    deferred.setHistory('history');
    deferred.setStallPolicy(POLICY);
    const renewals = deferred.keep('kept', 1_000);
    deferred.keep('dropped', 1_000);
    deferred.drop('dropped');
    expect(renewals.lastSentAtMs()).toBe(-Infinity);
    deferred.start();
    return { real, renewals };
  }

  it('reaches the real one', () => {
    const optional = optionalMethods();
    const { real, renewals } = tell(optional);
    expect([optional.setHistory.mock.calls, optional.setStallPolicy.mock.calls]).toEqual([[['history']], [[POLICY]]]);
    expect([...real.kept]).toEqual([['kept', 1_000]]);
    real.renew('kept', 7);
    expect(renewals.lastSentAtMs()).toBe(7);
  });

  it('is left out if the real one has no use for it', () => {
    expect(tell({}).real.kept.size).toBe(1);
  });
});

describe('a deferred heartbeat', () => {
  it('starts once, and passes on nothing that it was not told', () => {
    const optional = optionalMethods();
    const { create, deferred } = defer(optional);
    expect(deferred.thread).toBe('main');
    deferred.start();
    deferred.start();
    expect(deferred.thread).toBe('worker');
    expect(create).toHaveBeenCalledTimes(1);
    expect([optional.setHistory.mock.calls, optional.setStallPolicy.mock.calls]).toEqual([[], []]);
  });

  it('does not start after it is closed', () => {
    const { create, deferred } = defer();
    deferred.close();
    deferred.start();
    expect(create).not.toHaveBeenCalled();
  });

  it('passes on new credentials and the close', () => {
    const { real, deferred } = defer();
    deferred.start();
    deferred.setCredentials({ token: 'new' });
    deferred.close();
    expect([real.setCredentials.mock.calls, real.close.mock.calls]).toEqual([[[{ token: 'new' }]], [[]]]);
  });

  it('passes on a renewal of the main connection after its start, if the real one has a use for it', () => {
    const renewedElsewhere = vi.fn<() => void>();
    for (const { deferred } of [defer({ renewedElsewhere }), defer()]) {
      deferred.renewedElsewhere('a', 1);
      deferred.start();
      deferred.renewedElsewhere('a', 2);
    }
    expect(renewedElsewhere.mock.calls).toEqual([['a', 2]]);
  });

  it('reports a lease that is gone, once it has a listener', () => {
    const { real, deferred } = defer();
    deferred.start();
    real.onGone?.('unheard');
    const onGone = (deferred.onGone = vi.fn<() => void>());
    real.onGone?.('a', 'a stall');
    expect(onGone.mock.calls).toEqual([['a', 'a stall']]);
  });

  it('is renewing once one of its leases was renewed', () => {
    const { real, deferred } = defer();
    deferred.keep('a', 1_000);
    deferred.keep('b', 1_000);
    expect(deferred.isRenewing).toBe(false);
    deferred.start();
    expect(deferred.isRenewing).toBe(false);
    real.renew('b', 0);
    expect(deferred.isRenewing).toBe(true);
  });
});
