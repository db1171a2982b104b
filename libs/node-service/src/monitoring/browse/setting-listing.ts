import { SECRET_MASK, type BrowsePage, type SettingSummary, type SettingTreeEntry } from '@latchkey/contracts';
import { isSecretValue, type Key } from '@latchkey/state-machine';
import { currentKeys, keysWithHistory } from '../../kv/pages.js';
import { bytesOfText, textOfBytes } from '../../wire/key-text.js';
import { matcherOf, pageOf, previewOf, scan, sorted, type ListingContext, type PageRequest } from './listing.js';

export const SETTINGS_ROOT = 'config/';
/** The key-value API can also write keys under `config/` that lack a namespace or a name. */
const SETTING_KEY = /^config\/[^/]+\/./s;

const pathOf = (key: string): string => textOfBytes(key.slice(SETTINGS_ROOT.length));

/** The children of a folder, subfolders first. With a search, the matching settings at any depth. */
export async function listSettingTree(
  { reader, clock, viewer }: ListingContext,
  folder: string,
  page: PageRequest,
): Promise<BrowsePage<SettingTreeEntry>> {
  const prefix = SETTINGS_ROOT + bytesOfText(folder);
  const matches = matcherOf(page.search);
  const folders = new Map<string, number>();
  const settings: string[] = [];
  await scan(clock, currentKeys(reader, prefix), (key) => {
    if (!SETTING_KEY.test(key) || !matches(key.slice(SETTINGS_ROOT.length)) || !viewer.mayKey('read', key)) return;
    const child = page.search === '' ? key.slice(0, key.indexOf('/', prefix.length) + 1) : '';
    if (child === '') settings.push(key);
    else folders.set(child, (folders.get(child) ?? 0) + 1);
  });
  return pageOf(clock, [...folders.keys()].concat(settings), page, (key) => ({
    path: pathOf(key),
    count: folders.get(key) ?? null,
  }));
}

/** The latest change of each setting, deletions included, newest first. */
export async function listChanges(context: ListingContext, page: PageRequest): Promise<BrowsePage<SettingSummary>> {
  const { reader, clock, viewer } = context;
  const matches = matcherOf(page.search);
  const changes: { readonly key: Key; readonly modRevision: number }[] = [];
  await scan(clock, keysWithHistory(reader, SETTINGS_ROOT), (key) => {
    if (!SETTING_KEY.test(key) || !matches(key.slice(SETTINGS_ROOT.length)) || !viewer.mayKey('read', key)) return;
    const latest = reader.configHistory.versions(key).at(-1);
    if (latest !== undefined) changes.push(latest);
  });
  const newestFirst = await sorted(clock, changes, (a, b) => b.modRevision - a.modRevision);
  return pageOf(clock, newestFirst, page, ({ key }) => describeSetting(context, key));
}

/** Null if the setting has neither a value nor a history. */
export function describeSetting({ reader, viewer }: ListingContext, key: Key): SettingSummary | null {
  const current = reader.get(key);
  const noted = reader.configHistory.versions(key).at(-1);
  const latest = current ?? noted;
  if (latest === undefined) return null;
  const note = noted?.modRevision === latest.modRevision ? noted : { author: '', comment: '' };
  const preview = current === null ? null : previewOf(current.value);
  const secret = current !== null && isSecretValue(current.value);
  return {
    path: pathOf(key),
    preview: secret ? SECRET_MASK : preview,
    secret,
    revision: latest.modRevision,
    updatedAtMs: latest.updatedAtMs,
    author: textOfBytes(note.author),
    comment: textOfBytes(note.comment),
    lease: current?.leaseId ?? null,
    canWrite: viewer.mayKey('write', key),
    canReveal: viewer.mayKey('reveal', key),
  };
}
