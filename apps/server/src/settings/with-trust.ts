import type { Loggers } from '@latchkey/node-service';
import { messageOf } from '@latchkey/text';
import type { NodeSettings } from './settings.js';
import { SettingsError } from './settings-error.js';

/** Opens the trust file, unless it is open. A node without one loads neither `jose` nor `yaml`. @throws SettingsError */
export async function withTrust(settings: NodeSettings, loggers: Loggers): Promise<NodeSettings> {
  if (settings.trustFile === undefined || settings.trust !== undefined) return settings;
  const { Trust } = await import('./trust/trust.js');
  const trust = await Trust.open(settings.trustFile, loggers.part('node')).catch((error: unknown) => {
    throw new SettingsError('LATCHKEY_TRUST_FILE', messageOf(error));
  });
  return { ...settings, trust };
}
