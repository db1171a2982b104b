import { z } from 'zod';
import type { Clients, Phase } from './workload.js';

const WRITER_COUNT = 4;
const ROUNDS = 2;

/** Plans that were accepted, warned of and rejected, and one that still waits for an instance. */
export async function writePlans(phase: Phase, { holder, connect, http }: Clients): Promise<void> {
  const namespace = `${phase}-planned`;
  let wasAsked = (): void => undefined;
  const validate = z
    .object({ max: z.int().min(0).default(1) })
    .refine(async ({ max }) => max !== 0 || new Promise(() => wasAsked()));
  const instance = await connect({ clientName: 'planned' });
  await instance.config(namespace).live('limits', { validate, hookTimeoutMs: 600_000 });
  const config = holder.config(namespace);
  await config.plan([{ key: 'limits/max', value: 2 }]);
  await config.plan([{ key: 'limits/mxa', value: 2 }]);
  await config.plan([{ key: 'limits/max', value: -1 }]);
  await new Promise<void>((resolve, reject) => {
    wasAsked = resolve;
    // Over HTTP, because the SDK would ask again after the stores have been copied.
    http('POST', `/v1/config/${namespace}/-/plan`, {
      changes: [{ key: 'limits/max', value: 0 }],
      timeoutMs: 60_000,
    }).catch(reject);
  });
}

/** Several connections write at once, so that their batches share log entries. */
export async function writeSharedEntries(phase: Phase, { connect }: Clients): Promise<void> {
  const writers = await Promise.all(Array.from({ length: WRITER_COUNT }, () => connect({ clientName: 'writer' })));
  for (let round = 0; round < ROUNDS; round += 1)
    await Promise.all(
      writers.flatMap((writer, index) => [
        writer.kv.put(`${phase}/shared/${index}`, String(round)),
        writer.lock(`${phase}/shared/${index}`).run(() => undefined),
      ]),
    );
}
