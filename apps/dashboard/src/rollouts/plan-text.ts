import type { RolloutPlan, RolloutStage } from '@latchkey/contracts';
import { formatDuration, parseDuration } from '@latchkey/text';

/** The fields of a plan, written as for the command line. */
export type PlanText = Readonly<Record<'stages' | 'bake' | 'labels' | 'timeout', string>>;

export const DEFAULT_PLAN: PlanText = { stages: '1, 25%, 100%', bake: '1m', labels: '', timeout: '10s' };

const itemsOf = (text: string): readonly string[] =>
  text.trim() === '' ? [] : text.split(',').map((item) => item.trim());

/** One on each line, because a value may contain commas. */
const labelsOf = (text: string): readonly string[] =>
  text
    .split('\n')
    .map((line) => line.trim())
    .filter(Boolean);

/** NaN unless the text is a number with a unit. It may be spelt as the page shows it: `2 min`. */
const durationMs = (text: string): number =>
  Math.round(
    parseDuration(
      text
        .trim()
        .replace(/ (?=[a-z])/, '')
        .replace(/min$/, 'm'),
    ),
  );

/** Only the syntax. The node checks the limits. */
export function planProblems({ stages, bake, labels, timeout }: PlanText): Partial<PlanText> {
  const names = labelsOf(labels).map((label) => /^([^=\s]+)\s*=/.exec(label)?.[1]);
  const areStages = stages.trim() !== '' && itemsOf(stages).every((stage) => /^\d+%?$/.test(stage));
  return {
    ...(areStages ? {} : { stages: 'Give counts or percentages, such as 1, 25%, 100%.' }),
    ...(Number.isNaN(durationMs(bake)) ? { bake: 'Write it like 30s or 2m.' } : {}),
    ...(names.includes(undefined) || new Set(names).size < names.length
      ? { labels: 'Give each label once, on its own line, like zone=eu.' }
      : {}),
    ...(Number.isNaN(durationMs(timeout)) ? { timeout: 'Write it like 10s or 1m.' } : {}),
  };
}

/** The text must have no problems. */
export function planOf({ stages, bake, labels, timeout }: PlanText): RolloutPlan {
  const stageOf = (text: string): RolloutStage => (text.endsWith('%') ? `${Number.parseInt(text, 10)}%` : Number(text));
  const labelOf = (text: string): readonly [string, string] => [
    text.slice(0, text.indexOf('=')).trim(),
    text.slice(text.indexOf('=') + 1).trim(),
  ];
  return {
    stages: itemsOf(stages).map(stageOf),
    bakeMs: durationMs(bake),
    labels: Object.fromEntries(labelsOf(labels).map(labelOf)),
    timeoutMs: durationMs(timeout),
  };
}

const FORM_NAMES: Readonly<Record<string, string>> = {
  stages: 'Stages',
  bakeMs: 'Bake time',
  labels: 'Labels',
  timeoutMs: 'Timeout',
};

/** The node's refusal of a plan, with the names and units of the form. Any other message stays as it is. */
export function inFormTerms(message: string): string {
  const [, field = '', index, cause = ''] = /^rollout\.(\w+)(?:\[(\d+)\])?\S*: (.*)/s.exec(message) ?? [];
  const name = index === undefined ? FORM_NAMES[field] : `Stage ${Number(index) + 1}`;
  if (name === undefined) return message;
  return `${name}: ${field.endsWith('Ms') ? cause.replaceAll(/\d+/g, (ms) => formatDuration(Number(ms))) : cause}`;
}
