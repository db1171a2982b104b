import type { Clock } from '../ports/clock.js';

const BEAT_MS = 250;

/**
 * The delay nearest to this one that ends on a beat of the wall clock, which the hosts of a fleet share. A node serves messages
 * that arrive together at a fraction of the cost.
 */
export function onSharedBeat(clock: Pick<Clock, 'wallMs'>, delayMs: number): number {
  const wallMs = clock.wallMs?.();
  return wallMs === undefined ? delayMs : Math.round((wallMs + delayMs) / BEAT_MS) * BEAT_MS - wallMs;
}
