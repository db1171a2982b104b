import type { StandbyStatus } from '@latchkey/contracts';
import type { StateReader } from '@latchkey/state-machine';

/**
 * Either amount alone loads in about 2.5 s, which is what the default TTL leaves after a frozen process has been
 * noticed. docs/reference/health.md has the derivation.
 */
export const MAX_TAKEOVER_VERSIONS = 200_000;
export const MAX_TAKEOVER_BYTES = 160 * 1024 * 1024;

export function takeoverSizeOf({ versionCount, byteCount }: StateReader['retained']): StandbyStatus['takeoverSize'] {
  const ratio = versionCount / MAX_TAKEOVER_VERSIONS + byteCount / MAX_TAKEOVER_BYTES;
  return { versionCount, byteCount, ratio: Math.ceil(ratio * 100) / 100 };
}
