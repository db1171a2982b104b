// The CLI of 0.5 looks for hand edits only in its own folder. Its write leaves out what `--overwrite` allows in other layers, so
// the node can object only to the dry run with which it starts.
import { warned, type HandEdit, type ResultOf } from '@latchkey/contracts';
import type { Steps } from '@latchkey/scheduler';
import { prefixRange } from '@latchkey/state-machine';
import type { Guard } from '../../../auth/principal.js';
import { unmarkedSides } from '../../../secrets/marked-change.js';
import { settingKey } from '../../config-command.js';
import type { ConfigParts } from '../../config-parts.js';
import { warningAbout } from '../../planner/warning-text.js';
import { hiddenBySync, stacksOf } from '../across-layers.js';
import type { Compared } from '../compare-file.js';

type Result = ResultOf<'configSync'>;

const CONFLICT = { state: 'conflict', isBaseKnown: true, author: '', comment: '', updatedAtMs: null } as const;

/** Adds a conflict for each change that would hide a hand edit or a secret of another layer. */
export function* withHiddenElsewhere(
  parts: ConfigParts,
  compared: Compared,
  result: Result,
  may: Guard['may'],
): Steps<Result> {
  const { namespace, fileName } = compared.request;
  const has = (permission: 'read' | 'write', layer: string): boolean =>
    may({ permission, range: prefixRange(settingKey(layer)) });
  // One file tells the end state only if the token rules out a file for any other of the service's layers.
  const needed = has('write', namespace) ? 'write' : 'read';
  const stacks = (yield* stacksOf(parts, [namespace])).filter(({ namespaces }) =>
    namespaces.every((each) => each === namespace || !has(needed, each)),
  );
  if (stacks.length === 0) return result;
  const hidden = (yield* hiddenBySync({ parts, files: new Map([[namespace, compared]]), may }, stacks)).filter(
    (each) => each.namespace !== namespace && each.kind !== 'unsynced' && each.by.length > 0,
  );
  const keys = new Set(hidden.flatMap(({ by }) => by.map((path) => path.slice(namespace.length + 1))));
  const conflicts = result.changes
    .filter(({ key }) => keys.has(key))
    .map((change): HandEdit<Uint8Array> => {
      const { before, after } = unmarkedSides(change);
      return { ...CONFLICT, key: change.key, file: after, stored: before, base: before };
    });
  const layers = [...new Set(hidden.map((each) => each.namespace))].join(', ');
  const notes = warningAbout(
    'HIDES_EDIT',
    [...keys],
    (named) => `${fileName}: ${named}: would hide a hand edit or a secret of ${layers} from a running service`,
  );
  return {
    ...result,
    edits: [...result.edits.filter(({ key }) => !keys.has(key)), ...conflicts],
    ...warned([], [...(result.notes ?? []), ...notes]),
  };
}
