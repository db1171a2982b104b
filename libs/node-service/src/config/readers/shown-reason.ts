import { CRON_RECORDS } from '@latchkey/contracts';
import { needsOfAudience, type Audience, type LeaseId, type StateReader } from '@latchkey/state-machine';
import type { Guard } from '../../auth/principal.js';
import { textOfBytes } from '../../wire/key-text.js';

const HIDDEN_REASON = "(hidden: the instance's token can read settings, secrets or keys that yours cannot)";
/** Checkpoints and results are application data, so these keys count. They are named, because a shorthand grants them unseen. */
const JOB_KEYS = /^(?:partitions|once)\//;
const MAX_NAMED_GRANTS = 3;
/** An SDK from 0.4 on withholds its messages once its client has revealed any secret. */
const WITHHOLDING_SDK = /^(?:0\.(?:[4-9]|\d\d+)|[1-9]\d*\.\d+)\./;

type InstanceText = { readonly leaseId: LeaseId; readonly reason: string; readonly audience: Audience };

/** Every text from an instance passes through here on its way to a caller. */
export function shownReason(
  reader: StateReader,
  { leaseId, reason, audience: stored }: InstanceText,
  may: Guard['may'],
): string {
  // The records of cron jobs are the SDK's own. `audienceOf` cannot leave them out, because all releases must store the same audience.
  const audience = stored?.filter(({ resource, name }) => resource !== 'key' || !name.startsWith(CRON_RECORDS)) ?? null;
  const mayQuoteSecrets = !WITHHOLDING_SDK.test(reader.instances.lastKnown(leaseId)?.version ?? '');
  const covers = (grants: Audience): boolean => needsOfAudience(grants, mayQuoteSecrets).every(may);
  if (covers(audience)) return textOfBytes(reason);
  const lacking = audience?.filter((grant) => !covers([grant])) ?? [];
  if (lacking.length === 0 || !lacking.every(({ resource, name }) => resource.startsWith('key') && JOB_KEYS.test(name)))
    return HIDDEN_REASON;
  const grants = new Set(lacking.map(({ resource, name }) => `"read ${resource} ${textOfBytes(name)}"`));
  const more = grants.size > MAX_NAMED_GRANTS ? ' and more' : '';
  return `(hidden: your token lacks ${[...grants].slice(0, MAX_NAMED_GRANTS).join(', ')}${more}, which the instance's has)`;
}
