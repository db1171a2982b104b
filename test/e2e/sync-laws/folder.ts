import { stringify } from 'yaml';
import { ENV_NAMESPACE, type Folder } from './company.js';
import { isTree, merged, show, valueAt, withValue, type Json, type Keys, type Tree } from './settings.js';
import type { Files } from './stage.js';
import type { FileEdit } from './steps.js';

/** @param stored the settings of the edited file's namespace */
export function edited(folder: Folder, edit: FileEdit, stored: Keys): Folder {
  const { file, path } = edit;
  const old = valueAt(folder[file], path);
  const set = (value: Json | undefined): Folder => ({ ...folder, [file]: withValue(folder[file], path, value) });
  if (edit.type === 'set') return set(edit.value);
  if (edit.type === 'reverse') return isTree(old) ? set(Object.fromEntries(Object.entries(old).reverse())) : folder;
  if (edit.type === 'adopt') {
    const value = valueAt(merged([stored]), path);
    return show(value).includes('secret-') ? folder : set(value);
  }
  const rest = set(undefined);
  return edit.type === 'move' && old !== undefined
    ? { ...rest, [edit.toFile]: withValue(rest[edit.toFile], edit.toPath, old) }
    : rest;
}

export function filesOf(folder: Folder, prefix: string = ''): Files {
  const envOf = (tree: Tree): string =>
    Object.entries(tree)
      .map(([name, value]) => `${name}=${show(value)}\n`)
      .join('');
  return Object.fromEntries(
    Object.entries(folder).map(([name, tree]) =>
      name === ENV_NAMESPACE ? [`${prefix}${name}.env`, envOf(tree)] : [`${prefix}${name}.yaml`, stringify(tree)],
    ),
  );
}
