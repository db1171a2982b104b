import type { StandbyStatus } from '@latchkey/contracts';
import type { StateReader } from '@latchkey/state-machine';

/** Either amount alone loads in about 2.5 s, during which only renewals are served. See docs/reference/health.md. */
export const MAX_TAKEOVER_VERSIONS = 200_000;
export const MAX_TAKEOVER_BYTES = 160 * 1024 * 1024;
/** Even on an empty store, a takeover takes some 30 round trips to the database. */
const MAX_ROUND_TRIP_MS = 80;

export function takeoverSizeOf(
  { versionCount, byteCount }: StateReader['retained'],
  roundTripMs: number,
): StandbyStatus['takeoverSize'] {
  const ratio = versionCount / MAX_TAKEOVER_VERSIONS + byteCount / MAX_TAKEOVER_BYTES + roundTripMs / MAX_ROUND_TRIP_MS;
  return { versionCount, byteCount, roundTripMs, ratio: Math.ceil(ratio * 100) / 100 };
}
