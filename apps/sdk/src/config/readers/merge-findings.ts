import { keysAbove } from '@latchkey/config/rules';
import { MAX_FINDINGS_BYTES, MAX_KEY_BYTES, type RequestOf } from '@latchkey/contracts';
import { cutToBytes } from '@latchkey/text';
import { folderOf, isWithin } from '../live/settings-object.js';
import type { Findings } from './reader.js';

/**
 * Merges what the live objects of one process have found about a proposed change of settings into the one report that it sends.
 * A live object is the result of one `live()` call. Its findings are lists of paths:
 * - `unused`: written by the change, but dropped by its validator. Such a path is reported only if no other live object keeps it.
 * - `defaulted`: removed or invalid, so that it falls back to a default.
 * - `declared`: known to its validator. With `wantsDeclared`, the node gets these to suggest one for a misspelt key.
 *
 * Each list is cut to the size limit of a report. `isCut` says that `unused` was.
 */
export function mergeFindings(
  all: readonly Findings[],
  wantsDeclared: boolean = false,
): Pick<RequestOf<'rolloutReport'>, 'unused' | 'defaulted' | 'isCut' | 'declared'> {
  const keeps = ({ path, unused, written }: Findings, key: string): boolean =>
    (written === undefined || [key, ...keysAbove(key)].some((each) => written.has(each))) &&
    (isWithin(path, key) || isWithin(key, folderOf(path))) &&
    !unused.some((each) => isWithin(each, key));
  const unused = all.flatMap((own) =>
    own.unused.filter((key) => !all.some((each) => each !== own && keeps(each, key))),
  );
  const listed = fitting(unused);
  return {
    unused: listed,
    defaulted: fitting(all.flatMap(({ defaulted }) => defaulted)),
    ...(wantsDeclared && { declared: fitting(all.flatMap(({ declared = [] }) => declared)) }),
    isCut: listed.length < new Set(unused).size,
  };
}

function fitting(paths: readonly string[]): readonly string[] {
  let room = MAX_FINDINGS_BYTES;
  return [...new Set(paths)].sort().flatMap((path) => {
    // A field's name can be longer than any key, and need not be well-formed text.
    const cut = cutToBytes(path, MAX_KEY_BYTES);
    room -= Buffer.byteLength(cut) + 1;
    return room < 0 ? [] : cut;
  });
}
