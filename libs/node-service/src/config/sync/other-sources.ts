// Warns of the keys of other sources that the author of a file would not expect to stay in effect.
import { isFolder, keysAbove } from '@latchkey/config/jobs';
import { sourceText, type ConfigNote } from '@latchkey/contracts';
import type { Steps } from '@latchkey/scheduler';
import type { StateReader } from '@latchkey/state-machine';
import type { Guard } from '../../auth/principal.js';
import { textOfBytes } from '../../wire/key-text.js';
import { firstOf, warningAbout } from '../settings/warning-text.js';
import { viewerOf, type Compared } from './compare-file.js';
import { fieldAbove, isSecret, parsed } from '../settings/json-values.js';
import { vanishedFiles } from './vanished-files.js';

export function* otherSourceNotes(
  reader: StateReader,
  compared: Compared,
  may: Guard['may'],
): Steps<readonly ConfigNote[]> {
  const { request, foreign, file, stored, changes } = compared;
  const { fileName, folder, takeOver } = request;
  const { former } = viewerOf(request);
  const [left, overriding] = [new Array<string>(), new Map<string, string[]>()];
  for (const [key, bases] of foreign) {
    yield 1;
    if (file.has(key) || changes.has(key) || !stored.has(key)) continue;
    if (bases.some(({ claim }) => claim.source === former)) left.push(key);
    if (!keysAbove(key).some((each) => file.has(each))) continue;
    const source = textOfBytes(bases[0]?.claim.source ?? '');
    if (overridesFile(compared, key) && overriding.get(source)?.push(key) === undefined) overriding.set(source, [key]);
    yield;
  }
  const notes = [...overriding].flatMap(([source, keys]) =>
    warningAbout(
      'OTHER_SOURCE',
      keys,
      (named) =>
        `${fileName}: ${named}: belongs to ${sourceText(source)}, and overrides the value that this file has above it`,
    ),
  );
  if (takeOver === undefined || takeOver === (request.source ?? '')) return notes;
  const leftText = (named: string): string =>
    `${named}: stays with ${sourceText(takeOver)}, because this folder lacks it; that is right if another folder has it. Otherwise, to delete it, take it over first, and drop it in a later commit`;
  const lacking = folder
    ? yield* vanishedFiles(reader, { folder, source: former, author: '', isOther: () => false }, may)
    : [];
  const names = lacking.flatMap((each) => (each.hasSettings ? each.fileName : []));
  return [
    ...notes,
    ...warningAbout('OTHER_SOURCE', left, (named) => leftText(`${fileName}: ${named}`)),
    ...(names.length === 0 ? [] : [{ code: 'OTHER_SOURCE', keys: [], message: leftText(firstOf(names)) }]),
  ];
}

/** A key that only adds a field to a map of the file, or to its null, overrides nothing. One that contradicts a field is a conflict. */
function overridesFile({ file }: Compared, key: string): boolean {
  return keysAbove(key).some((path) => {
    const given = file.get(path) ?? fieldAbove(path, (each) => file.get(each));
    return given !== null && !isSecret(given) && !isFolder(parsed(given) ?? {});
  });
}
