import { CONFIG_PREFIX } from '../config/command-types.js';
import type { Candidate } from './rollouts.js';

const splits = new WeakMap<Candidate, ReadonlyMap<string, Candidate>>();

/** A candidate's changes, by the prefix of their namespace. Only that of a joint plan has several. */
export function layerCandidates(prefix: string, candidate: Candidate): ReadonlyMap<string, Candidate> {
  const known = prefix === CONFIG_PREFIX ? splits.get(candidate) : new Map([[prefix, candidate]]);
  if (known !== undefined) return known;
  const layers = new Map<string, Map<string, Uint8Array | null>>();
  let [folder, layer] = ['', new Map<string, Uint8Array | null>()];
  for (const [path, value] of candidate) {
    if (folder === '' || !path.startsWith(folder)) {
      folder = path.slice(0, path.indexOf('/') + 1);
      layer = layers.get(prefix + folder) ?? new Map();
      layers.set(prefix + folder, layer);
    }
    layer.set(path.slice(folder.length), value);
  }
  splits.set(candidate, layers);
  return layers;
}
