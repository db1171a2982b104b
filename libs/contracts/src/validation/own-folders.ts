import type { Fields } from './field-checks.js';
import { refuse } from './invalid-request.js';

/** The folders in which Latchkey keeps its own keys, with what they hold. */
const OWN_FOLDERS = Object.entries({
  'config/': 'settings',
  'locks/': 'locks',
  'elections/': 'elections',
  'cron/': 'fire times of jobs',
  'latchkey-jobs/': 'records of jobs',
  'once/': 'records of runOnce',
  'partitions/': 'partitions',
});

/**
 * Refuses a deletion that covers keys both inside and outside one of these folders, as an empty or shortened prefix does.
 * @param range one that `checkRange` has accepted
 */
export function checkStaysOutsideOrInside(range: Fields, field: string): void {
  if (range['key'] !== undefined) return;
  for (const [folder, content] of OWN_FOLDERS)
    if (crosses(range, folder))
      refuse(
        field,
        `would also delete the ${content} in "${folder}"; narrow it, or delete within that folder by itself`,
      );
}

function crosses({ prefix, from, to }: Fields, folder: string): boolean {
  if (typeof prefix === 'string') return prefix !== folder && folder.startsWith(prefix);
  // "0" follows "/". Against ASCII bounds, JavaScript orders text as its UTF-8 bytes do.
  const [start, end, folderEnd] = [String(from), String(to), `${folder.slice(0, -1)}0`];
  return (start < folder && folder < end) || (start < folderEnd && folderEnd < end);
}
