import {
  MAX_CHANGE_BYTES,
  MAX_CHANGE_KEYS,
  MAX_SYNC_FOLDER_BYTES,
  sourceText,
  takeOverFlag,
  type HiddenSetting,
} from '@latchkey/contracts';
import type { SettingEdit } from '@latchkey/sdk-core';
import { changeLines, type Line } from '../changes/change-lines.js';
import { block, heading, serviceLines } from '../changes/plan-text.js';
import { reasonLines } from '../changes/reason-lines.js';
import { counted } from '../changes/rollout-text.js';
import { differingParts, partText, shortJson } from '../effects/value-parts.js';
import { printable } from '../output/printable.js';
import { shellWord } from '../output/shell-word.js';
import { isRefusal, type FolderPlan } from './plan/folder-plan.js';
import { mustWait, type ComparedFile } from './plan/sync-job.js';

const MAX_NAMED_KEYS = 20;
const MAX_PARTS = 10;
/** A comment only counts its unchanged files if there are more. */
const MAX_UNCHANGED_FILES = 20;
/** The notes of a node that a plan shows as warnings. */
const WARNING_NOTES = ['OTHER_SOURCE', 'BASE_ERASED'];
const LIMIT = `one change holds at most ${MAX_CHANGE_KEYS} keys and ${MAX_CHANGE_BYTES} bytes, and comes from files of at most ${MAX_SYNC_FOLDER_BYTES} bytes`;

export const folderText = (plan: FolderPlan): string =>
  [fileLines(plan), ...otherSections(plan)]
    .filter((lines) => lines.length > 0)
    .map((lines) => lines.map(({ text }) => text).join('\n'))
    .join('\n\n');

export function folderMarkdown(plan: FolderPlan, folder: string): string {
  const passed = plan.files.every(({ changes }) => changes.length === 0)
    ? 'no changes'
    : plan.instances.length === 0
      ? 'no instance is running'
      : 'accepted';
  const hidden = new Set(plan.hidden.map(({ namespace, key }) => `${namespace}/${key}`));
  const kept = keysIn(plan.files, ({ state, undoesDeletion }) => state === 'kept' || undoesDeletion === true).filter(
    (key) => !hidden.has(key),
  );
  const remarks = [
    kept.length > 0 && `and keeps ${counted(kept.length, 'hand edit')}`,
    hidden.size > 0 && `but a later layer hides ${counted(hidden.size, 'hand edit')}`,
    plan.layerEdits.length > 0 &&
      `but ${counted(plan.layerEdits.length, 'hand edit')} in a later layer will stay in effect`,
    plan.rejecting.length > 0 && 'but instances reject what is stored now',
  ];
  const outcome = plan.isAccepted ? [passed, ...remarks.filter(Boolean)].join(', ') : 'not accepted';
  const sections = otherSections(plan).filter((lines) => lines.length > 0);
  return [
    heading(folder, outcome),
    block('diff', commentLines(plan)),
    ...sections.map((lines) => block('text', lines)),
  ].join('\n\n');
}

function commentLines(plan: FolderPlan): readonly Line[] {
  const files = plan.files.filter((each) => each.adoptionCount > 0 || fileLines({ ...plan, files: [each] }).length > 1);
  const count = plan.files.length - files.length;
  if (count <= MAX_UNCHANGED_FILES) return fileLines(plan);
  return [
    ...fileLines({ ...plan, files }),
    { text: `${counted(count, files.length > 0 ? 'other file' : 'file')}: no changes`, isVital: true },
  ];
}

const otherSections = (plan: FolderPlan): readonly (readonly Line[])[] => [
  serviceLines(plan, []),
  warningLines(plan).map((text) => ({ text: printable(text), isVital: true, isAdvice: true })),
  noteLines(plan).map((text) => ({ text: printable(text) })),
  refusalLines(plan).map((text) => ({ text: printable(text), isVital: true, isAdvice: true })),
];

const fileLines = ({ files, overriding }: FolderPlan): readonly Line[] =>
  files.flatMap(({ file, changes, edits, adoptionCount }) => {
    const shown = edits.filter(
      ({ key, state }) => state !== 'extra' || overriding.includes(`${file.namespace}/${key}`),
    );
    const conflicts = edits.filter(({ state }) => state === 'conflict');
    const counts = [
      ...(changes.length === 0 ? [] : [counted(changes.length, 'change')]),
      ...(conflicts.length === 0 ? [] : [counted(conflicts.length, 'conflict')]),
    ];
    const title = `${printable(file.fileName)}: ${counts.join(', ') || 'no changes'}`;
    const editLines = shown.flatMap(linesOfEdit).map((text) => ({ text: printable(text), isVital: true }));
    const adopted = adoptionCount === 0 ? '' : `; it adopts ${counted(adoptionCount, 'stored value')}`;
    return [{ text: title + adopted, isVital: true, isHeading: true }, ...changeLines(changes, 'parts'), ...editLines];
  });

function whoText(
  { author, updatedAtMs, comment }: Pick<SettingEdit, 'author' | 'updatedAtMs' | 'comment'>,
  isDeleted: boolean,
): string {
  const by = `by ${author || 'hand'}${updatedAtMs === null ? '' : ` at ${timeText(updatedAtMs)}`}`;
  return `${isDeleted ? 'deleted' : 'set'} ${by}${comment && `: ${JSON.stringify(comment)}`}`;
}

function linesOfEdit(edit: SettingEdit): readonly string[] {
  const { key, state, file, stored, base, isBaseKnown } = edit;
  const who = whoText(edit, stored === undefined && state !== 'extra');
  if (state === 'extra') return [`! ${key} is in no file, and overrides a file's value; ${who}`];
  if (state === 'dropped') return [`! ${key} has left the file; it was ${who}`];
  if (state === 'overwritten') return [`! ${key} is overwritten; it was ${who}`];
  const text = (value: unknown): string => (value === undefined ? 'absent' : shortJson(value));
  const partsOf = (from: unknown, to: unknown): string => {
    const parts = differingParts(key, from, to);
    return parts.length === 0 || parts[0]?.path === key ? text(to) : listed(parts.map(partText), MAX_PARTS, '; ');
  };
  const isWhole = differingParts(key, file, stored)[0]?.path === key;
  if (state === 'kept' && edit.secret)
    return [`! ${key} stays, because it is a secret; take it out of the file; ${who}`];
  if (state === 'kept')
    return isWhole
      ? [`! ${key} stays ${text(stored)}, although the file has ${text(file)}; ${who}`]
      : [`! ${key} stays different from the file; ${who}`, `    ${partsOf(file, stored)}`];
  if (edit.secret) return [`! ${key} is in conflict: it is a secret, so take it out of the file; ${who}`];
  if (edit.source !== undefined)
    return [
      `! ${key} is in conflict: it belongs to ${sourceText(edit.source)}; ${who}`,
      `    stored: ${text(stored)}`,
      `    file:   ${text(file)}`,
    ];
  const unknown = isBaseKnown && !edit.isBaseErased ? 'none' : 'unknown, because its history was purged or cut';
  return [
    `! ${key} is in conflict${edit.updatedAtMs === null ? '' : `; ${who}`}`,
    `    last synced: ${base === undefined ? unknown : text(base)}`,
    `    stored:      ${base === undefined ? text(stored) : partsOf(base, stored)}`,
    `    file:        ${partsOf(base, file)}`,
  ];
}

const timeText = (ms: number): string => new Date(ms).toISOString().replace(/\.\d+Z$/, 'Z');

const listed = (names: readonly string[], limit: number = MAX_NAMED_KEYS, separator: string = ', '): string =>
  names.slice(0, limit).join(separator) + (names.length > limit ? ` and ${names.length - limit} more` : '');

const keysIn = (files: readonly ComparedFile[], isWanted: (edit: SettingEdit) => boolean): readonly string[] =>
  files.flatMap(({ file, edits }) => edits.filter(isWanted).map(({ key }) => `${file.namespace}/${key}`));

const warningLines = ({
  files,
  rejecting,
  hidden,
  notOverwritten,
  aborts = [],
  ...plan
}: FolderPlan): readonly string[] =>
  [
    ...reasonLines(rejecting).map((line) => `the stored settings are ${line}`),
    ...hidden.filter((each) => !isRefusal(each)).map(hiddenText),
    ...files.flatMap(({ remarks }) =>
      remarks.flatMap(({ code, message }) => (WARNING_NOTES.includes(code) ? message : [])),
    ),
    ...aborts,
    ...undoneDeletionWarnings(files),
    ...plan.misspellings
      .filter(({ isRefused }) => !isRefused)
      .map(
        ({ removed, added, service }) =>
          `${service || 'a service'} falls back for ${removed.path}, and the new key ${added.path} has a similar name; check its spelling`,
      ),
    ...stepWarnings(plan),
    ...plan.layerEdits
      .slice(0, MAX_NAMED_KEYS)
      .map(
        (edit) =>
          `${edit.path} is in no file, and overrides ${edit.overrides} for ${servicesText(edit.services)}; it was ${whoText(edit, false)}`,
      ),
    ...(plan.layerEdits.length > MAX_NAMED_KEYS
      ? [`${plan.layerEdits.length} keys override a file in this way; --json lists them`]
      : []),
    ...files
      .flatMap(({ vanished }) => vanished.filter(({ hasSettings }) => hasSettings))
      .map((each) => vanishedText(each, plan)),
    ...notOverwritten.map((key) => `--overwrite ${key} changes nothing: no hand edit has that key`),
    ...plan.clashes.map(
      ({ name, paths }) =>
        `${listed(paths)}: different keys, so none overrides another, and "config exec --layers" cannot set ${name}; spell them alike`,
    ),
  ].map((text) => `warning: ${text}`);

function undoneDeletionWarnings(files: readonly ComparedFile[]): readonly string[] {
  const all = files.flatMap(({ file, edits }) =>
    edits.flatMap((edit) =>
      edit.undoesDeletion
        ? `${file.namespace}/${edit.key} is stored again, although a sync deleted it; it was ${whoText(edit, false)}`
        : [],
    ),
  );
  return all.length > MAX_NAMED_KEYS
    ? [...all.slice(0, MAX_NAMED_KEYS), `${all.length} deleted keys are stored again; --json lists them`]
    : all;
}

function vanishedText(
  { fileName, namespace }: ComparedFile['vanished'][number],
  { stillRead, source }: Pick<FolderPlan, 'stillRead' | 'source'>,
): string {
  const services = stillRead.get(namespace);
  const readers = services ? `, and ${servicesText(services)} still reads the namespace ${namespace}` : '';
  return (
    `synced before, but not in this folder: ${fileName}. Its settings stay in effect${readers}. ` +
    `A source stands for one folder: if another folder has that file, give each its own --source, and sync each once with ${takeOverFlag(source ?? '')}. ` +
    'Only if the file is gone and no service needs it, sync an empty file of that name with --allow-empty'
  );
}

const stepWarnings = ({
  whole,
  steps,
  isTooLarge,
}: Pick<FolderPlan, 'whole' | 'steps' | 'isTooLarge'>): readonly string[] =>
  whole === null && steps.length > 1 && !isTooLarge
    ? [`the files are written one after the other, because ${LIMIT}`]
    : [];

function stepRefusals({ isTooLarge, mixed, files, whole }: FolderPlan): readonly string[] {
  if (isTooLarge)
    return [`this commit is too large to store at once: ${LIMIT}. Split the commit, or add --allow-steps`];
  // Without --rollout, a large commit would be refused too.
  const advice = `Split the commit, ${whole === null ? '' : 'sync without --rollout, '}or add --allow-steps`;
  const byFiles = Map.groupBy(mixed, ({ namespaces }) =>
    listed(files.flatMap(({ file }) => (namespaces.includes(file.namespace) ? file.fileName : []))),
  );
  return Array.from(byFiles, ([names, views]) => {
    const services = servicesText([...new Set(views.map(({ service }) => service))].toSorted());
    return `${services} would see half of this commit, because a roll-out stores ${names} one after the other. ${advice}`;
  });
}

const servicesText = (services: readonly string[]): string =>
  listed(services.map((name) => name || 'a service')) || 'every reader';

function hiddenText(hidden: HiddenSetting): string {
  const { kind, by, source = '' } = hidden;
  const [path, services, flag] = [
    `${hidden.namespace}/${hidden.key}`,
    servicesText(hidden.services),
    overwriteFlag(by),
  ];
  if (by.length === 0) return `${services} does not see the hand edit of ${path}, because a later layer overrides it`;
  if (kind === 'secret')
    return `${listed(by)} would hide the secret ${path} from ${services}. Take it out of the file, or if that is meant, sync with ${flag}`;
  const origin =
    kind === 'source' ? `it belongs to ${sourceText(source)}` : `it was ${whoText(hidden, kind === 'deletion')}`;
  if (kind === 'unsynced') return `${listed(by)} overrides ${path} for ${services}; ${origin}`;
  const harm = kind === 'deletion' ? `undo the deletion of ${path} for` : `hide ${path} from`;
  return `${listed(by)} would ${harm} ${services}; ${origin}. If that is meant, sync with ${flag}`;
}

function noteLines({
  isPlain,
  files,
  ignored,
  unchecked,
  unused,
  overriding,
  layerEdits,
  shadowed,
}: FolderPlan): readonly string[] {
  const about = (names: readonly string[], text: (named: string) => string): readonly string[] =>
    names.length === 0 ? [] : [text(listed(names))];
  const hidden = new Set([...overriding, ...layerEdits.map(({ path }) => path)]);
  const kept = keysIn(files, ({ state, secret }) => state === 'kept' && !secret);
  const extra = keysIn(files, ({ state }) => state === 'extra').filter((key) => !hidden.has(key));
  const back = keysIn(files, ({ undoesDeletion }) => undoesDeletion === true).filter((key) => !hidden.has(key));
  const vanished = files.flatMap((each) => each.vanished);
  return [
    ...about(ignored, (named) => `not read: ${named}; a file of settings is named as in orders.yaml`),
    ...vanished.flatMap(({ namespace, fileName, rolloutId }) =>
      rolloutId === null
        ? []
        : `${fileName} is not in this folder, so a sync would abort roll-out ${rolloutId} of ${namespace}, unless a sync of another folder is following it`,
    ),
    ...files.flatMap(({ remarks }) =>
      remarks.flatMap(({ code, message }) => (WARNING_NOTES.includes(code) ? [] : message)),
    ),
    ...files.flatMap(({ file, changes, running }) => {
      const rollout = `roll-out ${running?.id} of ${file.namespace}`;
      if (running?.isReverted === true) return `a sync would abort ${rollout}, which ${file.fileName} reverts`;
      if (mustWait({ running, changes }, isPlain)) return `a sync would first wait for ${rollout}`;
      return running === null || changes.length === 0
        ? []
        : `a sync does not wait for ${rollout}, and aborts it if it writes one of its keys`;
    }),
    ...about(
      unchecked,
      (named) => `no running instance reads ${named} with live(), so nothing has checked its changes`,
    ),
    ...about(
      unused,
      (named) => `no running instance uses ${named}; check the spelling, or deploy the code that reads it`,
    ),
    ...about(
      shadowed.map(({ path, by }) => `${path} (by ${listed(by, 3)})`),
      (named) => `no effect on any running instance, because it is overridden: ${named}`,
    ),
    ...(layerEdits.length === 0
      ? []
      : [
          'to end an override of another layer, delete its key or put it in a file; "plan --exit-code" fails for it only with --all-layers',
        ]),
    ...about(extra, (named) => `stored, but in no file: ${named}`),
    ...about(
      back,
      () =>
        `"plan --exit-code" fails for an undone deletion only with --undone-deletions. Put the key in its file, or sync with ${overwriteFlag(back)}`,
    ),
    ...about(kept, () => `to end a hand edit, put its value in the file, or sync with ${overwriteFlag(kept)}`),
    ...about(overriding, () => `to end an override, delete its key, or sync with ${overwriteFlag(overriding)}`),
  ].map((text) => `note: ${text}`);
}

const overwriteFlag = (keys: readonly string[]): string =>
  ['--overwrite', ...keys.slice(0, MAX_NAMED_KEYS).map(shellWord)].join(' ');

function refusalLines(plan: FolderPlan): readonly string[] {
  if (plan.isAccepted) return [];
  const { files, hidden, misspellings, emptied } = plan;
  const secrets = keysIn(files, ({ state, secret }) => state === 'conflict' && secret === true);
  const unknown = keysIn(files, (each) => each.state === 'conflict' && !each.secret && !each.isBaseKnown);
  const conflicts = keysIn(
    files,
    (each) => each.state === 'conflict' && !each.secret && each.isBaseKnown && each.source === undefined,
  );
  const owners = new Set(
    files.flatMap(({ edits }) => edits.flatMap(({ state, source }) => (state === 'conflict' ? (source ?? []) : []))),
  );
  return [
    ...(secrets.length === 0 ? [] : [`${listed(secrets)}: stored as a secret. Take it out of the file`]),
    ...(conflicts.length === 0
      ? []
      : [
          `${listed(conflicts)}: changed by hand and in the file. Put the stored value in the file, or sync with ${overwriteFlag(conflicts)}`,
        ]),
    ...(unknown.length === 0
      ? []
      : [
          `${listed(unknown)}: differs from the file, and its history no longer tells whether that is a hand edit. Make the file agree, or sync with ${overwriteFlag(unknown)}`,
        ]),
    ...Array.from(owners, (owner) => {
      const keys = keysIn(files, ({ state, source }) => state === 'conflict' && source === owner);
      return `${listed(keys)}: belongs to ${sourceText(owner)}. If this folder replaces that source, sync once with ${takeOverFlag(owner)}, which keeps hand edits. Otherwise take it out of the file, or replace the stored value with ${overwriteFlag(keys)}`;
    }),
    ...hidden.filter(isRefusal).map(hiddenText),
    ...(plan.isObjected ? ['not every instance accepts the change'] : []),
    ...(plan.failsMidway
      ? ['the instances accept the end state, but not a step towards it. Sync this commit without --rollout']
      : []),
    ...stepRefusals(plan),
    ...misspellings
      .filter(({ isRefused }) => isRefused)
      .map(
        ({ removed, added, service }) =>
          `${added.path} looks like a misspelling of ${removed.path}, for which ${service || 'a service'} falls back. ` +
          `If that is meant, add the comment "latchkey: allow-fallback ${removed.path}" to the file`,
      ),
    ...emptied.map((name) => `${name} has no settings. To delete those that it had, add --allow-empty`),
  ].map((text) => `refused: ${text}`);
}

/** The document of `--json`. */
export function folderJson(plan: FolderPlan): object {
  const { isAccepted: accepted, instances, effects, hiddenLayers, unchecked, unused, overriding, ignored } = plan;
  const files = plan.files.map(({ file, changes, edits, remarks, running }) => ({
    file: file.fileName,
    namespace: file.namespace,
    changes,
    edits,
    notes: remarks,
    running,
  }));
  const [refusals, warnings] = [refusalLines(plan), warningLines(plan)].map((lines) =>
    lines.map((line) => line.replace(/^\w+: /, '')),
  );
  const vanished = plan.files.flatMap((each) => each.vanished);
  const names = { unchecked, unused, overriding, ignored, vanished };
  return {
    accepted,
    refusals,
    warnings,
    files,
    instances,
    effects,
    hiddenLayers,
    ...names,
    layerEdits: plan.layerEdits,
    shadowed: plan.shadowed,
    source: plan.source,
    atomic: plan.isAtomic,
  };
}
