import { readSettings } from '../settings/read-settings.js';
import type { NodeSettings } from '../settings/settings.js';
import { SettingsError } from '../settings/settings-error.js';
import type { MemberOptions } from './member-options.js';

/** Validates options given in code by the rules of the environment, which is not read. @throws SettingsError */
export function settingsOfOptions(options: MemberOptions): NodeSettings {
  const { settings, peers, storage, storageOptions, transport, transportOptions, ...scalars } = options;
  const converted = {
    peers:
      typeof peers === 'object'
        ? Object.entries(peers)
            .map((peer) => peer.join('='))
            .join(',')
        : peers,
    storage: typeof storage === 'function' ? undefined : storage,
    storageOptions: JSON.stringify(storageOptions),
    transport: typeof transport === 'function' ? undefined : transport,
    transportOptions: JSON.stringify(transportOptions),
  };
  const variables: Record<string, string> = {};
  for (const [name, value] of [...Object.entries(settings ?? {}), ...Object.entries({ ...scalars, ...converted })]) {
    if (value !== undefined)
      variables[`LATCHKEY_${name.replaceAll(/[A-Z]/g, '_$&').toUpperCase()}`] = String(value ?? '');
  }
  if (variables['LATCHKEY_STANDBY'] === 'true')
    throw new SettingsError('LATCHKEY_STANDBY', 'needs a process of its own; run `latchkey node`');
  return readSettings(variables, {
    storage: typeof storage === 'function' ? storage : undefined,
    transport: typeof transport === 'function' ? transport : undefined,
  });
}
