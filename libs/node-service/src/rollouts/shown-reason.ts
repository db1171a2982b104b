import { needsOfAudience, type Audience, type LeaseId, type StateReader } from '@latchkey/state-machine';
import type { Guard } from '../auth/principal.js';
import { textOfBytes } from '../wire/key-text.js';

const HIDDEN_REASON = "(hidden: the instance's token can read settings, secrets or keys that yours cannot)";
/** An SDK from 0.4 on withholds its messages once its client has revealed any secret. */
const WITHHOLDING_SDK = /^(?:0\.(?:[4-9]|\d\d+)|[1-9]\d*\.\d+)\./;

type InstanceText = { readonly leaseId: LeaseId; readonly reason: string; readonly audience: Audience };

/** Every text from an instance passes through here on its way to a caller. */
export function shownReason(
  reader: StateReader,
  { leaseId, reason, audience }: InstanceText,
  may: Guard['may'],
): string {
  const mayQuoteSecrets = !WITHHOLDING_SDK.test(reader.instances.lastKnown(leaseId)?.version ?? '');
  return needsOfAudience(audience, mayQuoteSecrets).every(may) ? textOfBytes(reason) : HIDDEN_REASON;
}
