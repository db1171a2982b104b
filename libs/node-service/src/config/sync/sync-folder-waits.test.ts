import { describe, expect, it } from 'vitest';
import { errorOf } from '../../test-support/lone-node.js';
import { OLD, Site, type Options } from './test-support/site.js';

const NEW = { ...OLD, app: { user: 2 } };

describe('the plan of a folder', () => {
  it.each<[Options, number]>([
    [{ waitMs: 300 }, 300],
    [{ timeoutMs: 700 }, 700],
  ])('with %j gives a silent instance %i ms', async (options, timeoutMs) => {
    const site = await Site.synced();
    await site.serve(1, 'app');
    site.verdicts.set(1, 'silent');
    const startMs = site.clock.nowMs();
    const { answers } = await site.plan(NEW, { check: true, ...options });
    expect(answers).toMatchObject({ instances: [{ verdict: 'silent' }] });
    expect(site.clock.nowMs() - startMs).toBeCloseTo(timeoutMs, -2.5);
  });

  it('leaves the check of writes to the sync, if that is a plain one', async () => {
    const site = await Site.synced();
    await site.serve(1, 'app');
    const padded = { ...OLD, app: { user: 1, 'user ': 2 } };
    const refusal = { code: 'STRICT_REFUSED' };
    expect(await errorOf(site.plan(padded, { check: true }))).toMatchObject(refusal);
    expect(await errorOf(site.plan(padded, { check: true, waitMs: 300 }))).toBeNull();
    expect(await errorOf(site.sync(padded, { waitMs: 300 }))).toMatchObject(refusal);
  });
});

it.each<[Options, string]>([
  [{ waitMs: 300 }, '1 2'],
  [{ timeoutMs: 300, force: true }, '1 2'],
  [{ timeoutMs: 300, force: false }, '1 1'],
])('a sync with %j, after a silent instance has started, leaves the values %s', async (options, values) => {
  const site = await Site.synced();
  const store = await site.planned(NEW, options);
  await site.serve(1, 'app');
  site.verdicts.set(1, 'silent');
  await store();
  expect(site.values).toBe(values);
});
