import type { ConfigNote, ConfigPlan, ConfigWarning, InstanceVerdict } from '@latchkey/sdk';
import { instanceText } from '../../output/instance-text.js';
import { printable } from '../../output/printable.js';
import { counted, firstOf } from '../rollouts/rollout-text.js';
import { diffText } from './diff-text.js';

/** A comment on GitHub holds 65,536 characters. */
const MAX_BLOCK_LINES = 100;
const MAX_LINE_CHARACTERS = 300;

const VERDICTS: Readonly<Record<InstanceVerdict['verdict'], string>> = {
  rejected: 'rejected',
  silent: 'no answer in time',
  accepted: 'accepted',
  validated: 'validated only; an older SDK or a slow validator cannot tell more',
  unaffected: 'not affected',
};

export const warningText = ({ code, message }: ConfigWarning): string =>
  printable(`warning: ${code === 'FILE' ? '' : `${code}: `}${message}`);

export const remarkLines = (
  warnings: readonly ConfigWarning[] = [],
  notes: readonly ConfigNote[] = [],
): readonly string[] => [...notes.map(({ message }) => printable(`note: ${message}`)), ...warnings.map(warningText)];

export const planText = (plan: ConfigPlan, namespace: string): string =>
  [changeLines(plan), verdictLines(plan, namespace)].map((lines) => lines.join('\n')).join('\n\n');

/** Keys, values and reasons stand only in code blocks, where they cannot become links, mentions or markup. */
export function planMarkdown(plan: ConfigPlan, namespace: string): string {
  const { accepted, warnings, changes, instances } = plan;
  const hasFailed = instances.some(({ verdict }) => verdict === 'rejected' || verdict === 'silent');
  const passed = changes.length === 0 ? 'no changes' : instances.length === 0 ? 'no instance is running' : 'accepted';
  const outcome = accepted ? passed : hasFailed ? 'not accepted' : 'refused by --strict';
  const title = heading(
    namespace,
    outcome + (warnings.length === 0 ? '' : `, with ${counted(warnings.length, 'warning')}`),
  );
  const diff = changes.length === 0 ? [] : [block('diff', changeLines(plan))];
  return [title, ...diff, block('text', verdictLines(plan, namespace))].join('\n\n');
}

/** For a file that the node refuses, so that the pull request still gets its comment. */
export const failureMarkdown = (namespace: string, message: string): string =>
  `${heading(namespace, 'failed')}\n\n${block('text', [printable(message)])}`;

const changeLines = (plan: ConfigPlan): readonly string[] => diffText(plan, 'plan, nothing written').split('\n');

function verdictLines({ instances, warnings, notes }: ConfigPlan, namespace: string): readonly string[] {
  const remarks = remarkLines(warnings, notes);
  const groups = new Map<string, InstanceVerdict[]>();
  for (const instance of instances) {
    const { name, verdict, reason, unused, defaulted, masked } = instance;
    const group = JSON.stringify([name, verdict, reason, unused, defaulted, masked]);
    if (groups.get(group)?.push(instance) === undefined) groups.set(group, [instance]);
  }
  const order = Object.keys(VERDICTS);
  const rankOf = ([first]: readonly InstanceVerdict[]): number => order.indexOf(first?.verdict ?? '');
  const services = [...groups.values()].sort((one, other) => rankOf(one) - rankOf(other));
  const unused = warnings.flatMap(({ code, keys }) => (code === 'UNUSED' ? keys : []));
  return [
    ...(instances.length === 0 ? [`no running instance reads ${namespace} with live(), so none was asked`] : []),
    ...services.flatMap((group) => groupLines(group, unused, services)),
  ]
    .map(printable)
    .concat(remarks.length === 0 ? [] : ['', ...remarks]);
}

/** @param unusedByAll a key that another service uses is no concern */
function groupLines(
  group: readonly InstanceVerdict[],
  unusedByAll: readonly string[],
  all: readonly (readonly InstanceVerdict[])[],
): readonly string[] {
  const [first] = group;
  if (first === undefined) return [];
  const { name, verdict, reason } = first;
  const notes = [
    ...first.masked.map((key) => [key, 'arrives as ********, because the service does not reveal secrets'] as const),
    ...first.defaulted.map((key) => [key, "falls back to the service's default"] as const),
    ...first.unused
      .filter((key) => unusedByAll.includes(key))
      .map((key) => [key, 'is not declared by the service'] as const),
  ];
  const width = Math.max(...notes.map(([key]) => key.length));
  const isSplit = all.some((other) => other !== group && other[0]?.name === name);
  const namesHosts = isSplit || verdict === 'rejected' || verdict === 'silent';
  return [
    `${name || '(unnamed)'} (${counted(group.length, 'instance')}): ${VERDICTS[verdict]}${notes.length > 0 ? ', with warnings' : ''}`,
    ...(reason === null ? [] : [`  ${reason}`]),
    ...(namesHosts ? [`  on ${firstOf(group.map(instanceText))}`] : []),
    ...notes.map(([key, note]) => `  ${key.padEnd(width)}   ${note}`),
  ];
}

/** Longer than any run of backticks in the text. */
const fenceFor = (text: string, minLength: number): string =>
  '`'.repeat((text.match(/`+/g) ?? []).reduce((length, run) => Math.max(length, run.length + 1), minLength));

function heading(namespace: string, outcome: string): string {
  const fence = fenceFor(namespace, 1);
  const name = fence.length === 1 ? printable(namespace) : ` ${printable(namespace)} `;
  return `### Plan for ${fence}${name}${fence}: ${outcome}`;
}

function block(language: string, lines: readonly string[]): string {
  const cutCount = lines.length - MAX_BLOCK_LINES;
  // The summary and the warnings come last.
  const kept = cutCount > 0 ? lines.toSpliced(MAX_BLOCK_LINES - 10, cutCount, `… ${cutCount} more lines`) : lines;
  const text = kept
    .map((line) => (line.length > MAX_LINE_CHARACTERS ? `${line.slice(0, MAX_LINE_CHARACTERS)}…` : line))
    .join('\n');
  const fence = fenceFor(text, 3);
  return `${fence}${language}\n${text}\n${fence}`;
}
