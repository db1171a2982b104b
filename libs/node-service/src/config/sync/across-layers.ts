// Finds the hand edits, secrets and other sources' keys that a sync would hide. It reads every layer, whatever the caller may read.
import {
  hiddenSettings,
  isFolder,
  isOverwritten,
  type Guarded,
  type Hidden,
  type LayerSetting,
} from '@latchkey/config/jobs';
import type { HiddenSetting } from '@latchkey/contracts';
import { mapInSteps, type Steps } from '@latchkey/scheduler';
import { ChangedNames, mayStillRead, prefixRange, type Reader } from '@latchkey/state-machine';
import type { Guard } from '../../auth/principal.js';
import { lastInstanceOf } from '../../wire/wire-instance.js';
import { currentKeys } from '../../kv/pages.js';
import { namespaceOfPrefix } from '../readers/wire-rollout.js';
import { bytesOfText, textOfBytes } from '../../wire/key-text.js';
import { WireError } from '../../wire/wire-error.js';
import { settingKey } from '../settings/config-command.js';
import type { ConfigParts } from '../commit/config-parts.js';
import { withinNamespace } from '../settings/schema-findings.js';
import type { Snapshot } from '../settings/snapshots.js';
import { basesOf } from './bases.js';
import type { Compared } from './compare-file.js';
import { lastEditOf } from './file-result.js';
import { isSecret, parsed, type Value } from '../settings/json-values.js';
import { ERASED, isIntact } from './ownership.js';

/** The live objects that have the same layers. */
export type Stack = { readonly namespaces: readonly string[]; readonly readers: Reader[] };

type Kind = HiddenSetting['kind'];
type Protected = Guarded & { readonly kind: Kind; readonly source?: string };
type Layer = { readonly namespace: string; readonly stored: Snapshot; readonly guarded: readonly Protected[] };
export type Scene = {
  readonly parts: ConfigParts;
  readonly files: ReadonlyMap<string, Compared>;
  readonly may: Guard['may'];
};

const NAMING = { edit: 'nothing', deletion: 'nothing', unsynced: 'nothing', source: 'folder', secret: 'key' } as const;

/** Settings affect each other only if this is the same. */
const topOf = (key: string): string => (key.includes('/') ? key.slice(0, key.indexOf('/')) : key);

export function* stacksOf({ reader, clock }: ConfigParts, namespaces: readonly string[]): Steps<readonly Stack[]> {
  const [stacks, seen] = [new Map<string, Stack>(), new Set<Reader>()];
  for (const namespace of namespaces)
    for (const each of reader.readers.inNamespace(settingKey(namespace))) {
      yield 4;
      if (seen.has(each) || !mayStillRead(reader.auth, each, clock.wallTimeMs())) continue;
      seen.add(each);
      const name = each.prefixes.join('');
      if (stacks.get(name)?.readers.push(each) === undefined)
        stacks.set(name, { namespaces: each.prefixes.map(namespaceOfPrefix), readers: [each] });
    }
  return [...stacks.values()];
}

export function* hiddenBySync(scene: Scene, stacks: readonly Stack[]): Steps<readonly HiddenSetting[]> {
  const { parts, files } = scene;
  const [layers, found] = [new Map<string, Layer>(), new Array<HiddenSetting>()];
  // Within a namespace, one key can hide another from any reader.
  const alone = Array.from(files.keys(), (namespace): Stack => ({ namespaces: [namespace], readers: [] }));
  for (const stack of [...alone, ...stacks.filter(({ namespaces }) => namespaces.length > 1)]) {
    const { namespaces } = stack;
    const own = namespaces.flatMap((each) => files.get(each) ?? []);
    const touched = new Set(
      own.flatMap(({ changes, edits }) => [...changes.keys(), ...edits.map(({ key }) => key)].map(topOf)),
    );
    if (touched.size === 0) continue;
    for (const each of namespaces) if (!layers.has(each)) layers.set(each, yield* layerOf(scene, each));
    const guarded = namespaces
      .flatMap((each) => layers.get(each)?.guarded ?? [])
      // A later layer is meant to override another source's defaults.
      .filter(({ key, kind }) => touched.has(topOf(key)) && (kind !== 'source' || namespaces.length === 1));
    if (guarded.length === 0) continue;
    const tops = new Set(guarded.map(({ key }) => topOf(key)));
    const settingsIn = (
      valuesOf: (namespace: string) => ReadonlyMap<string, Value> | undefined,
    ): Steps<LayerSetting[]> =>
      mapInSteps(
        namespaces.flatMap((namespace) =>
          [...(valuesOf(namespace) ?? [])]
            .filter(([key]) => tops.has(topOf(key)))
            .map(([key, value]) => ({ namespace, key, value })),
        ),
        ({ namespace, key, value }) => settingOf(parts, namespace, key, value),
      );
    const settings = yield* settingsIn((each) => layers.get(each)?.stored);
    const changes = yield* settingsIn((each) => files.get(each)?.changes);
    for (const hidden of yield* hiddenSettings({ namespaces, settings, changes }, guarded)) {
      found.push(...described(scene, stack, hidden));
      yield;
    }
  }
  return found;
}

/** A secret keeps only its outline, so that no value in a file can equal a part of it. */
function settingOf({ sealer }: ConfigParts, namespace: string, key: string, value: Value): LayerSetting {
  if (value === null || !isSecret(value)) return { namespace, key, value: value === null ? undefined : parsed(value) };
  const plain = sealer.open(settingKey(namespace, key), value);
  const outline = (part: unknown): unknown =>
    isFolder(part)
      ? Object.fromEntries(Object.entries(part).map(([name, field]) => [name, outline(field)]))
      : `\0${namespace}/${key}`;
  return { namespace, key, value: outline(plain instanceof WireError ? null : parsed(plain)) };
}

function* layerOf({ parts, files }: Scene, namespace: string): Steps<Layer> {
  const file = files.get(namespace);
  const { byKey, head } = file?.bases ?? (yield* basesOf(parts.reader, namespace));
  const stored = file?.stored ?? (yield* storedIn(parts, namespace));
  const conflicts = file?.edits.flatMap(({ key, state }) => (state === 'conflict' ? key : [])) ?? [];
  const [settled, released] = [new Set([...(file?.equal ?? []), ...conflicts]), new Set(file?.released)];
  const guarded: Protected[] = [];
  const isOpen = (key: string): boolean => file?.changes.has(key) !== true && !settled.has(key);
  const isSynced = (key: string): boolean => byKey.has(key) && stored.has(key);
  for (const key of new Set([...stored.keys(), ...byKey.keys()].filter(isOpen))) {
    yield 1;
    const [value, bases] = [stored.get(key) ?? null, byKey.get(key) ?? []];
    const owner = isSecret(value) ? undefined : bases.find((each) => isIntact(each, value));
    const [other] = file?.foreign.get(key) ?? [];
    if (owner !== undefined && other === undefined) continue;
    const setting = settingOf(parts, namespace, key, value);
    const base = file?.baseValues.get(key) ?? bases[0]?.value ?? ERASED;
    if (isSecret(value)) guarded.push({ ...setting, kind: 'secret' });
    else if (owner && other) guarded.push({ ...setting, kind: 'source', source: textOfBytes(other.claim.source) });
    else {
      const kind = value === null ? 'deletion' : file === undefined && head.revision === 0 ? 'unsynced' : 'edit';
      const adopted = bases.length === 0 ? adoptedFields(key, setting.value, isSynced) : undefined;
      if (adopted !== undefined && JSON.stringify(adopted) === JSON.stringify(setting.value)) continue;
      guarded.push({ ...setting, kind, base: base === ERASED ? adopted : parsed(base), isDropped: released.has(key) });
    }
    yield;
  }
  return { namespace, stored, guarded };
}

/** The part of a hand-set object that files have given keys of its own. Readers get it from those, so it is no edit any more. */
function adoptedFields(key: string, value: unknown, isSynced: (key: string) => boolean): unknown {
  if (!isFolder(value)) return undefined;
  const fields = Object.entries(value).flatMap(([name, field]) => {
    const path = `${key}/${name}`;
    const part = isSynced(path) ? field : adoptedFields(path, field, isSynced);
    return part === undefined || name.includes('/') ? [] : [[name, part] as const];
  });
  return fields.length === 0 ? undefined : Object.fromEntries(fields);
}

/** A layer may be larger than a snapshot. */
export function* storedIn({ reader }: ConfigParts, namespace: string): Steps<Snapshot> {
  const stored = new Map<string, Uint8Array>();
  for (const key of currentKeys(reader, settingKey(namespace))) {
    const record = reader.get(key);
    if (record?.leaseId === null) stored.set(withinNamespace(key), record.value);
    yield 1;
  }
  return stored;
}

/** Of a layer that the caller may not read, this tells only which of the caller's own keys are concerned. */
function described(
  { parts: { reader }, files, may }: Scene,
  { readers }: Stack,
  { guarded, paths, by }: Hidden<Protected>,
): readonly HiddenSetting[] {
  const { namespace, key, kind, source } = guarded;
  const names = new ChangedNames(paths.map(bytesOfText));
  const services = new Set(
    readers.filter((each) => names.touches(each)).map(({ leaseId }) => lastInstanceOf(reader, leaseId)?.name ?? ''),
  );
  const isLayered = readers.length > 0;
  // The namespace alone has been checked already.
  const causes = by.filter((each) => !isLayered || each.namespace !== namespace);
  const refused = causes.filter(
    (each) => !isOverwritten(files.get(each.namespace)?.overwrite ?? new Set(), each.key, NAMING[kind]),
  );
  const isKept = (): boolean =>
    files.get(namespace)?.edits.some((each) => each.key === key && each.state === 'kept') === true;
  if (isLayered && services.size === 0) return [];
  if (refused.length === 0 && (!isLayered || kind === 'secret' || causes.length < by.length || !isKept())) return [];
  const mayRead = may({ permission: 'read', range: prefixRange(settingKey(namespace)) });
  return [
    {
      kind,
      namespace,
      key: mayRead ? key : key.slice(0, refused[0]?.key.length),
      by: refused.map((each) => `${each.namespace}/${each.key}`),
      services: [...services],
      ...(source !== undefined && { source }),
      ...(mayRead ? lastEditOf(reader, namespace, key) : { author: '', comment: '', updatedAtMs: null }),
    },
  ];
}
