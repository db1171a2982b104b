import type { ConfigNote, ConfigPlan, ConfigWarning, InstanceVerdict } from '@latchkey/sdk';
import { instanceText } from '@latchkey/text';
import { effectText, isFallback, type Effects } from '../effects/effects.js';
import { printable } from '../output/printable.js';
import { counted, firstOf } from './rollout-text.js';
import { changeLines, type Line } from './change-lines.js';
import { summaryOf } from './diff-text.js';

/** A comment on GitHub holds 65,536 characters. */
const MAX_BLOCK_LINES = 100;
const MAX_DIFF_CHARACTERS = 40_000;
const MAX_TEXT_CHARACTERS = 8_000;
const MAX_LINE_CHARACTERS = 300;
/** A warning or refusal ends with what to do. */
const MAX_ADVICE_CHARACTERS = 800;
const LAST_LINES = 10;
const MAX_EFFECT_LINES = 50;

export type ShownPlan = ConfigPlan & Effects;

const VERDICTS: Readonly<Record<InstanceVerdict['verdict'], string>> = {
  rejected: 'rejected',
  silent: 'no answer in time',
  accepted: 'accepted',
  validated: 'validated only; a slow validator cannot tell more',
  unaffected: 'not affected',
};

export const warningText = ({ code, message }: ConfigWarning): string =>
  printable(`warning: ${code === 'FILE' ? '' : `${code}: `}${message}`);

export const remarkLines = (
  warnings: readonly ConfigWarning[] = [],
  notes: readonly ConfigNote[] = [],
): readonly string[] => [...notes.map(({ message }) => printable(`note: ${message}`)), ...warnings.map(warningText)];

export const planText = (plan: ShownPlan, namespace: string): string =>
  [diffLines(plan, 'whole'), verdictLines(plan, namespace)]
    .map((lines) => lines.map(({ text }) => text).join('\n'))
    .join('\n\n');

/** Keys, values and reasons stand only in code blocks, where they cannot become links, mentions or markup. */
export function planMarkdown(plan: ShownPlan, namespace: string): string {
  const { accepted, warnings, changes, instances } = plan;
  const hasFailed = instances.some(({ verdict }) => verdict === 'rejected' || verdict === 'silent');
  const passed = changes.length === 0 ? 'no changes' : instances.length === 0 ? 'no instance is running' : 'accepted';
  const outcome = accepted ? passed : hasFailed ? 'not accepted' : 'refused by --strict';
  const title = heading(
    namespace,
    outcome + (warnings.length === 0 ? '' : `, with ${counted(warnings.length, 'warning')}`),
  );
  const diff = changes.length === 0 ? [] : [block('diff', diffLines(plan, 'parts'))];
  return [title, ...diff, block('text', verdictLines(plan, namespace))].join('\n\n');
}

/** For a file that the node refuses, so that the pull request still gets its comment. */
export const failureMarkdown = (namespace: string, message: string): string =>
  `${heading(namespace, 'failed')}\n\n${block('text', [{ text: printable(message) }])}`;

const diffLines = ({ changes }: ShownPlan, form: 'whole' | 'parts'): readonly Line[] => [
  ...changeLines(changes, form),
  { text: summaryOf(changes, 'plan, nothing written'), isVital: true },
];

function verdictLines(plan: ShownPlan, namespace: string): readonly Line[] {
  const { instances, warnings, notes } = plan;
  const remarks = remarkLines(warnings, notes);
  const unused = warnings.flatMap(({ code, keys }) => (code === 'UNUSED' ? keys : []));
  const absence = printable(`no running instance reads ${namespace} with live(), so none was asked`);
  return [
    ...(instances.length === 0 ? [{ text: absence }] : serviceLines(plan, unused)),
    ...(remarks.length === 0 ? [] : ['', ...remarks]).map((text) => ({ text })),
  ];
}

/**
 * The verdict of each group of like instances, and what changes for them.
 * @param unusedByAll a key that another service uses is no concern
 */
export function serviceLines(
  plan: Effects & Pick<ConfigPlan, 'instances'>,
  unusedByAll: readonly string[],
): readonly Line[] {
  const groups = new Map<string, InstanceVerdict[]>();
  for (const instance of plan.instances) {
    const { name, verdict, reason, unused, defaulted } = instance;
    const group = JSON.stringify([name, verdict, reason, unused, defaulted]);
    if (groups.get(group)?.push(instance) === undefined) groups.set(group, [instance]);
  }
  const order = Object.keys(VERDICTS);
  const rankOf = ([first]: readonly InstanceVerdict[]): number => order.indexOf(first?.verdict ?? '');
  const services = [...groups.values()].sort((one, other) => rankOf(one) - rankOf(other));
  return services.flatMap((group) => {
    const name = group[0]?.name;
    const isLast = services.findLast(([first]) => first?.name === name) === group;
    const lines = groupLines(group, unusedByAll, services).map((text, at) => ({
      text: printable(text),
      isVital: true,
      isHeading: at === 0,
    }));
    return isLast ? [...lines, ...effectLines(plan, name)] : lines;
  });
}

function effectLines({ effects, hiddenLayers }: Effects, name: string | undefined): readonly Line[] {
  const own = new Map(effects.filter(({ service }) => service === name).map((each) => [effectText(each), each]));
  const lines = Array.from(own, ([text, effect]) => ({ text: `  ${text}`, isVital: isFallback(effect) }));
  const hidden = new Set(hiddenLayers.flatMap(({ service, namespaces }) => (service === name ? namespaces : [])));
  const hint = printable(`  to see its values, the token needs "read config" on ${[...hidden].join(', ')}`);
  // The diff has every deletion, so a comment need not repeat them for each service.
  return [
    ...shortened(lines, MAX_EFFECT_LINES).map(({ text }) => ({ text })),
    ...(hidden.size === 0 ? [] : [{ text: hint }]),
  ];
}

function groupLines(
  group: readonly InstanceVerdict[],
  unusedByAll: readonly string[],
  all: readonly (readonly InstanceVerdict[])[],
): readonly string[] {
  const [first] = group;
  if (first === undefined) return [];
  const { name, verdict, reason } = first;
  const notes = [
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

export function heading(namespace: string, outcome: string): string {
  const fence = fenceFor(namespace, 1);
  const name = fence.length === 1 ? printable(namespace) : ` ${printable(namespace)} `;
  return `### Plan for ${fence}${name}${fence}: ${outcome}`;
}

export function block(language: string, lines: readonly Line[]): string {
  // Each further heading brings room for itself and a line, so that headings cannot crowd out what they head.
  const headingCount = lines.filter(({ isHeading }) => isHeading).length;
  const kept = shortened(lines, MAX_BLOCK_LINES + 2 * Math.max(0, headingCount - 1));
  const maxLength = language === 'diff' ? MAX_DIFF_CHARACTERS : MAX_TEXT_CHARACTERS;
  const whole = kept.map(({ text, isAdvice }) => {
    const limit = isAdvice === true ? MAX_ADVICE_CHARACTERS : MAX_LINE_CHARACTERS;
    return text.length > limit ? `${text.slice(0, limit)}…` : text;
  });
  // A deletion gives up its old value before any line is left out.
  const short = whole.join('\n').length > maxLength ? whole.map((line) => line.replace(/^(- .*?) = .*/, '$1')) : whole;
  let room = maxLength;
  const fitting = short.filter((line) => (room -= line.length + 1) >= 0);
  const cutCount = short.length - fitting.length;
  const text = [
    ...fitting,
    ...(cutCount > 0 ? [`… ${cutCount} more lines do not fit; run it without --markdown`] : []),
  ].join('\n');
  const fence = fenceFor(text, 3);
  return `${fence}${language}\n${text}\n${fence}`;
}

/** Keeps every vital line, the last lines, which sum up, and as many of the first as fit. */
function shortened(lines: readonly Line[], maxCount: number): readonly Line[] {
  const optional = [...lines.keys()].filter((at) => lines[at]?.isVital !== true && at < lines.length - LAST_LINES);
  const cut = optional.slice(Math.max(0, optional.length - Math.max(0, lines.length - maxCount)));
  const dropped = new Set(cut);
  return lines.flatMap((line, at) =>
    at === cut[0] ? { text: `… ${cut.length} more lines` } : dropped.has(at) ? [] : line,
  );
}
