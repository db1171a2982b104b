import { Option } from 'commander';
import type { ClientOptions } from '../client/with-client.js';

export type ConsistencyFlag = { readonly serializable: boolean };

export const consistencyOption = (): Option =>
  new Option('--serializable', 'read from the connected node alone; needs no leader, may be stale').default(false);

export const consistencyOf = ({ serializable }: ConsistencyFlag): { readonly consistency?: 'serializable' } =>
  serializable ? { consistency: 'serializable' } : {};

/** A session needs a leader, and a serializable read needs neither. */
export const clientOptions = ({ serializable }: ConsistencyFlag): ClientOptions => ({ waitForCluster: !serializable });
