// Finds slips: written keys that no running reader uses, and that look like a misspelling of one which they do.
import { isSlipOf, keysAbove, respelledKey } from '@latchkey/config/jobs';
import type { ConfigWarning } from '@latchkey/contracts';
import type { Steps } from '@latchkey/scheduler';
import { ChangedNames, folderOf, namesOf, prefixRange, type Reader, type StateReader } from '@latchkey/state-machine';
import type { Guard } from '../../auth/principal.js';
import { currentKeys } from '../../kv/pages.js';
import { namespaceOfPrefix } from '../readers/wire-rollout.js';
import { bytesOfText, textOfBytes } from '../../wire/key-text.js';
import { heldValues } from './altered-values.js';
import type { Layers } from './intended-writes.js';
import type { Poll } from './poll-readers.js';

type Scene = { readonly reader: StateReader; readonly layers: Layers; readonly may: Guard['may'] };

/** Beyond this many unused keys, a write brings a new structure. */
const MAX_COMPARED_KEYS = 200;
const MAX_COMPARED_SIBLINGS = 1_000;
/** Shorter namespaces lie close together, as `app` and `apps`. */
const MIN_NAMESPACE_LETTERS = 5;

const isWithin = (outer: string, path: string): boolean => `${path}/`.startsWith(folderOf(outer));

const slip = (typed: string, meant: string): ConfigWarning => ({
  code: 'UNUSED',
  keys: [typed],
  message: `no running instance uses ${typed}; did you mean ${meant}?`,
});

/** A write that also sets the similar key knows both. A sync has a rule of its own for a key that it replaces. */
export function* slippedKeys(
  scene: Scene & { readonly isSync: boolean },
  views: readonly Reader[],
  poll: Poll,
): Steps<readonly ConfigWarning[]> {
  const heldAt = heldValues(scene.reader);
  for (const [prefix, values] of scene.layers) {
    const own = views.filter(({ prefixes }) => prefixes.includes(prefix));
    const replies = poll.accepting.filter(({ reader }) => reader.prefixes.includes(prefix));
    const unread = new Set(Array.from(values).flatMap(([name, value]) => (value === null ? [] : name)));
    for (const view of own) for (const name of namesOf(values).within(view)) unread.delete(name);
    const dropsWithin = (path: string): boolean =>
      [...namesOf(values).within({ path, isLayered: false })].some((name) => values.get(name) === null);
    const isKnown = (key: string): boolean =>
      (values.get(bytesOfText(key)) ?? null) !== null || (scene.isSync && dropsWithin(bytesOfText(key)));
    // A reader without a validator keeps every key, so the stored values must tell what it uses.
    for (const [name, value] of values) {
      const meant = respelledKey(name);
      if (meant === name || value === null || isKnown(textOfBytes(meant))) continue;
      yield own.length;
      const readers = own.filter((view) => isWithin(view.path, meant));
      const layers = [...new Set(readers.flatMap(({ prefixes }) => prefixes))].filter((layer) =>
        scene.may({ permission: 'read', range: prefixRange(layer) }),
      );
      const isHeld = (key: string): boolean => layers.some((layer) => heldAt(layer, key) !== undefined);
      const isMisread = readers.some(({ path }) => !isWithin(path, name)) && unread.has(name);
      if ((isMisread || isHeld(meant)) && !isHeld(name)) return [slip(textOfBytes(name), textOfBytes(meant))];
    }
    const dropped = replies
      .flatMap(({ answer }) => answer.unused?.map(bytesOfText) ?? [])
      .filter((path) => [path, ...keysAbove(path)].some((name) => values.has(name)));
    for (const path of [...new Set([...dropped, ...unread])].slice(0, MAX_COMPARED_KEYS)) {
      const [typed, names] = [textOfBytes(path), new ChangedNames([path])];
      const isUsed =
        poll.unknown.some((view) => view.prefixes.includes(prefix) && names.touches(view)) ||
        replies.some(
          ({ reader, answer }) => names.touches(reader) && answer.unused?.some((key) => isWithin(key, typed)) !== true,
        );
      yield own.length;
      if (isUsed) continue;
      const declared = [
        ...own.map((view) => textOfBytes(view.path).replace(/\/$/, '')),
        ...replies.flatMap(({ reader, answer }) =>
          names.touches(reader) ? (answer.declared ?? siblingsOf(scene, prefix, path)) : [],
        ),
      ];
      const meant = declared.find((each) => isSlipOf(typed, each) && !isKnown(each));
      if (meant !== undefined) return [slip(typed, meant)];
    }
  }
  return [];
}

/** An SDK before 2.0 does not say what it declares, so the stored keys stand in. */
function siblingsOf({ reader, may }: Scene, prefix: string, path: string): readonly string[] {
  const siblings: string[] = [];
  const folder = prefix + path.slice(0, path.lastIndexOf('/') + 1);
  for (const key of may({ permission: 'read', range: prefixRange(prefix) }) ? currentKeys(reader, folder) : [])
    if (siblings.push(textOfBytes(key.slice(prefix.length))) === MAX_COMPARED_SIBLINGS) break;
  return siblings;
}

/** A new key that is a stored one with white space or a byte order mark around a name. No listing shows the difference. */
export function paddedKeys({ reader, layers, may }: Scene): readonly ConfigWarning[] {
  const heldAt = heldValues(reader);
  for (const [prefix, values] of layers)
    for (const [name, value] of values) {
      if (value === null || !/[^!-~]/.test(name)) continue;
      const typed = textOfBytes(name);
      const meant = typed
        .split('/')
        .map((each) => each.trim())
        .join('/');
      const twin = bytesOfText(meant);
      if (meant === typed || values.has(twin) || heldAt(prefix, twin) === undefined) continue;
      if (heldAt(prefix, name) !== undefined || !may({ permission: 'read', range: prefixRange(prefix) })) continue;
      const message = `the new key ${JSON.stringify(typed)} has white space or a byte order mark; did you mean ${meant}?`;
      return [{ code: 'UNUSED', keys: [typed], message }];
    }
  return [];
}

/** The first settings of a namespace without readers, whose name is a slip of one in which instances read those keys. */
export function slippedNamespace({ reader, layers, may }: Scene): readonly ConfigWarning[] {
  for (const [prefix, values] of reader.readers.size === 0 ? [] : layers) {
    const [group] = reader.readers.byView(prefix);
    if (group !== undefined || reader.configHistory.keys(prefix, 1, null).length > 0) continue;
    const typed = namespaceOfPrefix(prefix);
    if (typed.length < MIN_NAMESPACE_LETTERS) continue;
    for (const other of reader.readers.prefixes()) {
      const meant = namespaceOfPrefix(other);
      // `shop-a` and `shop-b` differ in a whole word.
      const isAlike =
        isSlipOf(typed.split(/[._-]/).join('/'), meant.split(/[._-]/).join('/')) && isSlipOf(typed, meant);
      if (!isAlike || !may({ permission: 'read', range: prefixRange(other) })) continue;
      if ([...reader.readers.inNamespace(other)].some((each) => namesOf(values).touches(each)))
        return [slip(`the namespace ${typed}`, meant)].map((each) => ({ ...each, keys: [] }));
    }
  }
  return [];
}
