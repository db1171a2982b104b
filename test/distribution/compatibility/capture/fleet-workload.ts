import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import type * as Sdk from '@latchkey/sdk';
import { z } from 'zod';
import { waitFor } from '../../../support/wait-for.js';
import type { HttpCall } from '../http-call.js';
import { LEASE_TTL_MS, PHASES, type Clients, type Phase } from './workload.js';

/** So long that a roll-out stays as it is, although its instances are gone when the fixtures are opened. */
const PATIENT = { bakeMs: 24 * LEASE_TTL_MS, timeoutMs: LEASE_TTL_MS };
const LOCK_WAIT_START = 'latchkey:lock.wait:start';
const NOT_NEGATIVE = z.object({ max: z.int().min(0).default(0) });
const NO_VERDICT_ON_ZERO = z
  .object({ max: z.int().optional() })
  .refine(async ({ max }) => max !== 0 || new Promise(() => undefined));

/**
 * Leaves instances in every state of a report, roll-outs that ended in several ways, one that bakes and one that waits for its check.
 * Returns the reads of the roll-outs.
 */
export async function writeFleet(phase: Phase, clients: Clients): Promise<HttpCall[]> {
  const { holder } = clients;
  const [baking, asked] = [`${phase}-baking`, `${phase}-asked`];
  const config = holder.config(baking);
  await config.set('limits/max', 1);
  await startInstances(phase, clients);

  const start = (value: number, plan: Sdk.RolloutPlan): Promise<Sdk.Rollout> =>
    config.rollout([{ key: 'limits/max', value }], plan);
  const checked = await start(2, { stages: [] });
  await checked.done();
  const rejected = await start(-1, { stages: [] });
  await reach(rejected, 'aborted');
  const promoted = await start(3, { stages: [1], ...PATIENT });
  await reach(promoted, 'bake');
  await promoted.promote();
  const aborted = await start(4, { stages: ['100%'], ...PATIENT });
  await reach(aborted, 'bake');
  await aborted.abort('not today');
  await config.set('strict/max', -1);

  const changes = [
    { key: 'limits/max', value: 5 },
    { key: 'limits/password', value: 'battery staple', secret: true },
  ];
  const running = await config.rollout(changes, {
    stages: [1, '100%'],
    labels: { zone: 'b' },
    comment: 'still running',
    ...PATIENT,
  });
  await reach(running, 'bake');
  const waiting = await holder
    .config(asked)
    .rollout([{ key: 'limits/max', value: 0 }], { stages: [], timeoutMs: LEASE_TTL_MS });
  await waitFor('one of the two checks', async () => (await waiting.status()).acceptedCount === 1 || null);
  await waitFor('the reports', async () => {
    const states = (await config.status()).instances.map(({ state }) => state);
    return states.toSorted().join() === 'canary,current,rejected' || null;
  });
  return [
    ...[checked, rejected, promoted, aborted, running].map(({ id }) => `${baking}/-/rollouts/${id}?candidate=true`),
    `${asked}/-/rollouts/${waiting.id}?candidate=true`,
  ].map((path) => ({ path: `/v1/config/${path}` }));
}

export const FLEET_READS: readonly HttpCall[] = [
  '/v1/instances',
  '/v1/rollouts',
  '/v1/audit?action=rollout',
  ...PHASES.flatMap((phase) => [
    `/v1/config/${phase}-baking?reveal=true`,
    `/v1/config/${phase}-baking/-/status`,
    `/v1/config/${phase}-asked/-/status`,
    `/v1/locks/${phase}%2Ftraced`,
  ]),
].map((path) => ({ path }));

async function startInstances(phase: Phase, { connect }: Clients): Promise<void> {
  const [baking, asked] = [`${phase}-baking`, `${phase}-asked`];
  const a = await connect({ clientName: 'größe', labels: { zone: 'a', phase } });
  const b = await connect({ clientName: 'orders', labels: { zone: 'b' } });
  await a.config(baking).live('limits', { validate: NOT_NEGATIVE });
  await a.config(baking).live('strict', { validate: NOT_NEGATIVE });
  await b.layers(['payments', baking]).live('limits', { reveal: true });
  await a.config(asked).live('limits');
  await b.config(asked).live('limits', { validate: NO_VERDICT_ON_ZERO, hookTimeoutMs: LEASE_TTL_MS });
  // The report of a closed reader is deleted, and the instance of a closed client stays in the SQL view.
  const ended = await connect({ clientName: 'ended' });
  (await ended.config(baking).live('limits')).close();
  await ended.close();

  const trace = (wait: unknown): void =>
    void Object.assign(wait as object, { traceparent: `00-${'1'.repeat(32)}-${'2'.repeat(16)}-01` });
  subscribe(LOCK_WAIT_START, trace);
  await a.lock(`${phase}/traced`).acquire();
  unsubscribe(LOCK_WAIT_START, trace);
}

function reach(rollout: Sdk.Rollout, phase: string): Promise<true> {
  return waitFor(`the phase ${phase}`, async () => (await rollout.status()).phase === phase || null);
}
