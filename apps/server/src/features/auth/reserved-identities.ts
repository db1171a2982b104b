import { wireError } from '@latchkey/node-service';
import type { NodeSettings } from '../../settings/settings.js';

/** A token with the identity of a login would own the same leases. @throws WireError */
export function refuseLoginIdentity({ trust }: NodeSettings, identity: string): void {
  const rule = trust?.rules.find(({ name }) => identity.startsWith(`${name}:`));
  if (rule !== undefined)
    throw wireError(
      'CONFLICT',
      `identities that start with "${rule.name}:" belong to the logins of that rule in the trust file`,
    );
}
