import type { ConfigClient } from '../../config/config-client.js';
import type { LayeredConfig } from '../../config/layers/layered-config.js';
import type { LiveConfig } from '../../config/live-config.js';
import { LIVE_RULES, type LiveOptions } from '../../config/live/live-options.js';
import type { NeededGrant } from '../../jobs/grant-commands.js';
import type { Latchkey } from '../../latchkey.js';
import { CHECKED_LATER, TEXT, type Rules } from '../../options/option-checks.js';
import { warnIfUnconnected } from '../application/waiting-start.js';
import type { ProviderHooks } from './provider-hooks.js';

/** One namespace, or layers of which later ones override earlier ones. */
export type Namespaces = string | readonly string[];

export type LiveConfigOptions<Value extends object = object> = LiveOptions<Value> & {
  readonly namespace: Namespaces;
  /** The path of the settings in the namespace. Default: the whole namespace. */
  readonly path?: string;
};

export const SOURCE_RULES: Rules<LiveConfigOptions> = { namespace: CHECKED_LATER, path: TEXT, ...LIVE_RULES };

/** The options of `forFeature`, by the factory of their provider. */
export const FEATURE_OPTIONS: WeakMap<object, LiveConfigOptions> = new WeakMap();

export function configGrants({
  namespace,
  reveal,
}: Pick<LiveConfigOptions, 'namespace' | 'reveal'>): readonly NeededGrant[] {
  return [namespace].flat().map((name) => ({ kind: reveal === true ? 'reveal config' : 'read config', name }));
}

export function configOf(client: Latchkey, namespace: Namespaces): ConfigClient | LayeredConfig {
  return typeof namespace === 'string' ? client.config(namespace) : client.layers(namespace);
}

export async function openLive<Value extends object>(
  client: Latchkey,
  { namespace, path = '', ...options }: LiveConfigOptions<Value>,
): Promise<LiveConfig<Value>> {
  return warnIfUnconnected(client, configOf(client, namespace).live(path, options));
}

/**
 * Removes `lastKnownGoodFile`. Under `LatchkeyTestingModule`, the application's real file must be neither read nor
 * replaced.
 */
export function withoutFile<Value extends object>({
  lastKnownGoodFile: _file,
  ...options
}: LiveConfigOptions<Value>): LiveConfigOptions<Value> {
  return options;
}

/** An object of `forFeature`. */
export type OpenLiveConfig = {
  readonly label: string;
  readonly namespace: Namespaces;
  readonly path: string;
  readonly live: LiveConfig<object>;
  readonly hooks: ProviderHooks;
};
