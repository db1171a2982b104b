import { join } from 'node:path';
import { createTestCluster, type TestCluster } from '@latchkey/testing';
import { OpenFeature, ProviderEvents, type Client } from '@openfeature/server-sdk';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { scratchDirectory } from '../../../../test/support/scratch.js';
import type { ConfigClient } from '../config/config-client.js';
import type { Latchkey } from '../latchkey.js';
import { LatchkeyProvider, type FlagDefinition, type LatchkeyProviderOptions } from './index.js';

const ON: FlagDefinition = { state: 'ENABLED', variants: { on: true, off: false }, defaultVariant: 'on' };
const OFF: FlagDefinition = { ...ON, defaultVariant: 'off' };
const BROKEN = { ...ON, targeting: { iff: [true, 'off'] } };

let cluster: TestCluster;
let latchkey: Latchkey;
let config: ConfigClient;
let flags: Client;
let events: string[];
let domainCount = 0;

beforeEach(async () => {
  cluster = await createTestCluster({ nodes: 1 });
  latchkey = await cluster.connect();
  config = (await cluster.connect()).config('flags');
  flags = OpenFeature.getClient(`domain ${(domainCount += 1)}`);
  const seen: string[] = (events = []);
  for (const name of [
    ProviderEvents.Ready,
    ProviderEvents.Stale,
    ProviderEvents.Error,
    ProviderEvents.ConfigurationChanged,
  ]) {
    flags.addHandler(name, (details) => {
      const text = [name.replace('PROVIDER_', ''), Reflect.get(Object(details), 'flagsChanged'), details?.message];
      if (details?.providerName === 'latchkey') seen.push(text.filter(Boolean).join(' '));
    });
  }
});

afterEach(async () => {
  await OpenFeature.clearProviders();
  await cluster.close();
});

function start(options: Partial<LatchkeyProviderOptions> = {}): Promise<void> {
  const provider = new LatchkeyProvider(latchkey, { namespace: 'flags', ...options });
  return OpenFeature.setProviderAndWait(flags.metadata.domain ?? '', provider);
}

const emitted = (...expected: unknown[]): Promise<void> => expect.poll(() => events).toEqual(expected);

describe('evaluation through the OpenFeature SDK', () => {
  it('resolves each type, rules, disabled flags and errors, also without the cluster', async () => {
    const only = (value: unknown): object => ({ state: 'ENABLED', variants: { a: value }, defaultVariant: 'a' });
    const targeting = { if: [{ ends_with: [{ var: 'email' }, '@example.com'] }, 'on', null] };
    await config.set('staff', { ...OFF, targeting, metadata: { team: 'web' } });
    await config.set('off', { ...ON, state: 'DISABLED' });
    for (const value of ['red', 7, { sizes: [1] }]) await config.set(typeof value, only(value));
    await start();
    await cluster.partition(latchkey);

    expect(await flags.getBooleanDetails('staff', false, { email: 'a@example.com' })).toMatchObject({
      value: true,
      variant: 'on',
      reason: 'TARGETING_MATCH',
      flagMetadata: { team: 'web' },
    });
    expect(await flags.getBooleanDetails('staff', true)).toMatchObject({ value: false, reason: 'DEFAULT' });
    expect(await flags.getBooleanDetails('off', false)).toMatchObject({ value: false, reason: 'DISABLED' });
    expect([await flags.getStringValue('string', ''), await flags.getNumberValue('number', 0)]).toEqual(['red', 7]);
    const object = await flags.getObjectValue('object', { sizes: [0] });
    expect(object).toEqual({ sizes: [1] });
    expect(Object.isFrozen(Reflect.get(Object(object), 'sizes'))).toBe(true);
    expect(await flags.getNumberDetails('string', 1)).toMatchObject({ value: 1, errorCode: 'TYPE_MISMATCH' });
    expect(await flags.getBooleanDetails('constructor', true)).toMatchObject({
      value: true,
      errorCode: 'FLAG_NOT_FOUND',
    });
  });

  it('names each flag by the key of its setting', async () => {
    const keys = ['web', 'web/search', 'web/cart/new', 'team/state', 'team/variants', 'a.b c', '__proto__', 'x//y/'];
    for (const key of keys) await config.set(key, ON);
    await start();
    for (const key of keys) expect([key, await flags.getBooleanValue(key, false)]).toEqual([key, true]);
    expect(await flags.getBooleanDetails('team', false)).toMatchObject({ errorCode: 'FLAG_NOT_FOUND' });
  });

  it('generates no code from a rule', async () => {
    await config.set('half', { ...OFF, targeting: { if: [{ '>': [{ var: 'age' }, 1] }, 'on'] } });
    const spies = [vi.spyOn(globalThis, 'eval'), vi.spyOn(globalThis, 'Function')];
    await start();
    expect(await flags.getBooleanValue('half', false, { age: 2 })).toBe(true);
    expect(spies.map(({ mock }) => mock.calls.length)).toEqual([0, 0]);
    for (const spy of spies) spy.mockRestore();
  });
});

describe('events', () => {
  it('name the flags that were added, changed or removed', async () => {
    await start();
    await config.set('a', ON);
    await emitted('READY', 'CONFIGURATION_CHANGED a');
    await config.set('a', ON);
    await config.set('b', ON);
    await emitted('READY', 'CONFIGURATION_CHANGED a', 'CONFIGURATION_CHANGED b');
    events.length = 0;
    await config.apply([
      { key: 'a', delete: true },
      { key: 'b', value: OFF },
    ]);
    await emitted('CONFIGURATION_CHANGED a,b');
    expect([await flags.getBooleanValue('a', false), await flags.getBooleanValue('b', true)]).toEqual([false, false]);
  });

  it('are stale during an outage, and ready after it even if no flag has changed', async () => {
    await start();
    await cluster.partition(latchkey);
    await cluster.advanceTime(5_000);
    await expect.poll(() => flags.providerStatus).toBe('STALE');
    await cluster.heal();
    await cluster.advanceTime(5_000);
    await emitted('READY', expect.stringMatching(/^STALE /), 'READY');
  });

  it('are stale while a flag is broken, and the last good flags stay', async () => {
    await config.set('a', ON);
    await start();
    await config.set('a', BROKEN, { force: true });
    await emitted(
      'READY',
      expect.stringContaining('STALE invalid configuration: /a/targeting/iff: is not an operator'),
    );
    expect(await flags.getBooleanValue('a', false)).toBe(true);
    events.length = 0;
    await config.set('a', OFF);
    await emitted('READY', 'CONFIGURATION_CHANGED a');
  });

  it('report a failed start, and readiness once it is repaired', async () => {
    await config.set('a', BROKEN);
    await expect(start()).rejects.toMatchObject({ code: 'SCHEMA_VIOLATION' });
    expect(await flags.getBooleanDetails('a', false)).toMatchObject({ value: false, errorCode: 'PROVIDER_NOT_READY' });
    await config.set('a', ON);
    await emitted(expect.stringMatching(/^ERROR invalid configuration/), 'READY');
    expect(await flags.getBooleanValue('a', false)).toBe(true);
  });

  it('are stale after a start from the last-known-good file', async () => {
    const lastKnownGoodFile = join(scratchDirectory(), 'flags.json');
    await config.set('a', ON);
    await start({ lastKnownGoodFile });
    await OpenFeature.clearProviders();
    await config.set('a', BROKEN);
    await start({ lastKnownGoodFile });
    expect(await flags.getBooleanValue('a', false)).toBe(true);
    await expect.poll(() => flags.providerStatus).toBe('STALE');
  });
});

describe('a roll-out', () => {
  it('is refused for a broken flag, without an event', async () => {
    await start();
    await expect.poll(async () => (await config.status()).instances).toHaveLength(1);
    const rollout = await config.rollout([{ key: 'a', value: { ...ON, defaultVariant: 'onn' } }], { stages: [] });
    await expect(rollout.done()).rejects.toThrow('names the variant "onn"');
    expect([await config.get('a'), events]).toEqual([null, ['READY']]);
  });

  it('gives a canary the flag until it is unhealthy', async () => {
    await config.set('a', OFF);
    let isHealthy = true;
    await start({ health: () => isHealthy });
    await expect.poll(async () => (await config.status()).instances).toHaveLength(1);
    const rollout = await config.rollout([{ key: 'a', value: ON }], { stages: [1], bakeMs: 600_000 });
    await expect.poll(() => flags.getBooleanValue('a', false)).toBe(true);
    isHealthy = false;
    await cluster.advanceTime(2_000);
    await expect(rollout.done()).rejects.toMatchObject({ code: 'ROLLOUT_ABORTED' });
    await emitted('READY', 'CONFIGURATION_CHANGED a', 'CONFIGURATION_CHANGED a');
    expect(await flags.getBooleanValue('a', true)).toBe(false);
  });
});

describe('the life cycle', () => {
  it('ends the watch on close, leaves the client open, and can start again', async () => {
    const provider = new LatchkeyProvider(latchkey, { namespace: 'flags' });
    const onChange = vi.fn<() => void>();
    provider.events.addHandler(ProviderEvents.ConfigurationChanged, onChange);
    await Promise.all([provider.initialize(), provider.onClose()]);
    await provider.initialize();
    await provider.onClose();
    await latchkey.config('flags').set('a', ON);
    await provider.initialize();
    expect(await provider.resolveBooleanEvaluation('a', false, {})).toMatchObject({ value: true });
    await provider.onClose();
    expect(onChange).not.toHaveBeenCalled();
  });

  it('fails for good with a closed client, and at once without a namespace', async () => {
    expect(() => new LatchkeyProvider(latchkey, undefined as never)).toThrow(/namespace/);
    await latchkey.close();
    await expect(start()).rejects.toMatchObject({ code: 'PROVIDER_FATAL' });
    expect(flags.providerStatus).toBe('FATAL');
  });
});
