// A namespace's bases, as one source sees them.
import { keysAbove } from '@latchkey/config/jobs';
import type { Steps } from '@latchkey/scheduler';
import type { Snapshot } from '../settings/snapshots.js';
import type { Base, Bases } from './bases.js';
import type { Fingerprints } from './fingerprints.js';
import { isKind, kindOf, SAMPLES } from './forms.js';
import { fieldAbove, isSame, isSecret, type Value } from '../settings/json-values.js';

/** The names are UTF-8 bytes. `former` is the source that hands over, or else the same. */
export type Viewer = { readonly source: string; readonly former: string };

export type Ownership = {
  readonly own: ReadonlyMap<string, Base>;
  readonly foreign: ReadonlyMap<string, readonly Base[]>;
  /** The value of each own base. One that was erased is the file's, unless there is evidence that it was another. */
  readonly baseValues: ReadonlyMap<string, Uint8Array>;
  /** The keys for which there was no evidence either way. */
  readonly assumed: ReadonlySet<string>;
  /** The keys that pass from the former source. */
  readonly inherited: readonly string[];
};

/** Stands for an erased base that is neither the file's value nor the stored one. It equals no JSON. */
export const ERASED: Uint8Array = Buffer.from('\0erased');
const UNTYPED = Buffer.from('null');

const ownIn = (bases: readonly Base[], { source, former }: Viewer): Base | undefined =>
  bases.find(({ claim }) => claim.source === source) ?? bases.find(({ claim }) => claim.source === former);

type Values = {
  readonly file: Snapshot;
  readonly plainAt: (key: string) => Value;
  readonly stored: Snapshot;
  readonly fingerprints: Fingerprints;
};

export function* ownershipOf({ byKey }: Bases, viewer: Viewer, values: Values): Steps<Ownership> {
  const { file, plainAt, stored, fingerprints } = values;
  const [own, foreign] = [new Map<string, Base>(), new Map<string, readonly Base[]>()];
  const [baseValues, assumed, inherited] = [new Map<string, Uint8Array>(), new Set<string>(), new Array<string>()];
  const recovered = (key: string, { claim: { stamp } }: Base): Uint8Array => {
    const [held, given] = [stored.get(key), file.get(key) ?? fieldAbove(key, (each) => file.get(each))];
    // The base may equal the secret, so a match would confirm a guess.
    if (isSecret(held)) return plainAt(key) ?? ERASED;
    if (held !== undefined && fingerprints.matches(stamp.fingerprint, key, held) === true) return held;
    const isGiven = given !== null && fingerprints.matches(stamp.fingerprint, key, given);
    if (isGiven === null) assumed.add(key);
    return isGiven === false ? ERASED : (given ?? ERASED);
  };
  for (const [key, bases] of byKey) {
    const { source } = viewer;
    // The former source keeps what the file lacks, so that a part of a namespace can be handed over.
    const former = file.has(key) ? viewer.former : source;
    const base = ownIn(bases, { source, former });
    const others = bases.filter(({ claim }) => claim.source !== source && claim.source !== former);
    if (others.length > 0) foreign.set(key, others);
    if (former !== source && bases.some(({ claim }) => claim.source === former)) inherited.push(key);
    if (base !== undefined) {
      own.set(key, base);
      baseValues.set(key, base.value ?? recovered(key, base));
    }
    yield 1;
  }
  return { own, foreign, baseValues, assumed, inherited };
}

/** `syncedKeys` are in `settings` only to be compared with. `samples` stand for the forms that were adopted. */
export type Shape = {
  readonly settings: Snapshot;
  readonly syncedKeys: readonly string[];
  readonly samples: readonly (readonly [string, unknown])[];
};

/**
 * The settings that a file is read against. They decide what its format leaves open, such as the type of `PORT=80` or whether a map
 * is one value. What an earlier file has decided has no say, and neither has an edit of it.
 * @param textFile the file's name, if its format has no types. It adopts the forms of a file that it replaces.
 */
export function* shapeOf(stored: Snapshot, { byKey }: Bases, viewer: Viewer, textFile: string | null): Steps<Shape> {
  const [settings, syncedKeys, samples] = [new Map(stored), new Array<string>(), new Array<[string, unknown]>()];
  for (const [key, bases] of byKey) {
    const [base, held] = [ownIn(bases, viewer), stored.get(key)];
    if (!isSecret(held) && !isSecret(base?.value)) {
      const value = base?.value ?? held ?? UNTYPED;
      settings.set(key, value);
      const form = (base ?? bases[0])?.claim.stamp.form;
      const isConverted = textFile !== null && base !== undefined && base.claim.fileName !== textFile;
      if (form === 'file' && !isConverted) syncedKeys.push(key);
      else samples.push([key, SAMPLES[isKind(form) ? form : kindOf(value)]]);
    }
    for (const above of keysAbove(key)) if (!byKey.has(above) && !isSecret(stored.get(above))) settings.delete(above);
    yield 2;
  }
  return { settings, syncedKeys, samples };
}

/** Whether the stored value is this source's, and not a person's. */
export const isIntact = ({ claim, value }: Base, stored: Value): boolean =>
  !claim.isPinned && value !== null && isSame(value, stored);
