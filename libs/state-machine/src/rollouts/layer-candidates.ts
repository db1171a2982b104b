import { CONFIG_PREFIX } from '../config/command-types.js';
import type { Candidate } from './rollouts.js';

const splits = new WeakMap<Candidate, ReadonlyMap<string, Candidate>>();

/** A candidate's changes, by the prefix of their namespace. Only that of a joint plan has several. */
export function layerCandidates(prefix: string, candidate: Candidate): ReadonlyMap<string, Candidate> {
  const known = prefix === CONFIG_PREFIX ? splits.get(candidate) : new Map([[prefix, candidate]]);
  if (known !== undefined) return known;
  const layers = new Map<string, Map<string, Uint8Array | null>>();
  for (const [path, value] of candidate) {
    const start = path.indexOf('/') + 1;
    const layer = prefix + path.slice(0, start);
    layers.set(layer, (layers.get(layer) ?? new Map<string, Uint8Array | null>()).set(path.slice(start), value));
  }
  splits.set(candidate, layers);
  return layers;
}
