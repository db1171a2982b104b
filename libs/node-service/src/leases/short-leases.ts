import { ReplicaError } from '@latchkey/replica';
import type { Standbys } from '../ports/standbys.js';

/** Two thirds of a shorter TTL do not cover a renewal's two statements, each of which may take a quarter of the default TTL. */
const SHORT_TTL_MS = 7_500;

const refusal = (reason: string): ReplicaError =>
  new ReplicaError('NOT_LEADER', 'safe', `this process cannot renew the lease in time: ${reason}`);

/**
 * A process that is cut off keeps its clients, because its database may only be slow. A short lease cannot wait to find
 * out, so its renewal fails, and its client goes to a standby.
 */
export function renewUnlessCutOff<Result>(
  standbys: Pick<Standbys, 'cutOffBy' | 'onCutOff'> | undefined,
  ttlMs: number | undefined,
  renew: () => Promise<Result>,
): Promise<Result> {
  if (standbys?.onCutOff === undefined || ttlMs === undefined || ttlMs >= SHORT_TTL_MS) return renew();
  const { cutOffBy, onCutOff } = standbys;
  if (cutOffBy !== null) return Promise.reject(refusal(cutOffBy));
  return new Promise((resolve, reject) => {
    const stopListening = onCutOff((reason) => reject(refusal(reason)));
    void renew().then(resolve, reject).finally(stopListening);
  });
}
