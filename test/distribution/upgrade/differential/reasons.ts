// The intended differences between a release and this build. Each has its line in the changelog.
import { isDeepStrictEqual } from 'node:util';
import { SECRET_MASK } from '@latchkey/contracts';
import { sourceOf } from './call.js';
import type { Finding } from './comparison.js';
import {
  calls,
  changeOf,
  hasMask,
  importsPlaceholder,
  isSecret,
  lostSecrets,
  maskedLines,
  maskedPaths,
  onlyCreates,
  says,
  wroteNothing,
} from './evidence.js';

export type Reason = { readonly why: string; readonly matches: (finding: Finding) => boolean };

/** The keys of the alphabet that have a number in their path, or in that of a field. */
const NUMBERED = /\b(tenants|dbs[/_]\d)/i;
const FIELD_REFUSED = /is stored as a secret \(|cannot be one value while its field/;
const OVERWRITE_REFUSED = /is a secret; write it with --secret/;
const MISMATCH = /is at revision \d+, not 0/;

const MASK_IS_MARKED: Reason = {
  why: 'A change with a masked value says secret: true',
  matches: (finding) =>
    finding.path.at(-1) === 'secret' && finding.newer === true && hasMask(changeOf(finding, 'newer')),
};

const SINCE_0_5: readonly Reason[] = [
  MASK_IS_MARKED,
  {
    why: 'A key that differs from a secret in a number is not masked',
    matches: (finding) => {
      const { path, older, newer } = finding;
      if (path.at(-1) === 'stdout') return maskedLines(older, newer).every((line) => NUMBERED.test(line ?? ''));
      const [was, is] = [changeOf(finding, 'older'), changeOf(finding, 'newer')];
      // With that part in view, an import may find a secret of its file there, and then masks the whole value.
      if (path.at(-1) === 'after' && newer === SECRET_MASK)
        return (
          hasMask(older) && NUMBERED.test(path.at(-2) ?? '') && says(finding, 'newer', /the file gives for a secret/)
        );
      const sides = ['before', 'after'].filter((side) => side === path.at(-1) || path.at(-1) === 'secret');
      const shown = sides.flatMap((side) => maskedPaths(path.at(-2) ?? '', was?.[side], is?.[side]));
      const isPlain = (each: string | null): boolean =>
        each !== null && NUMBERED.test(each) && !isSecret(finding, each);
      return shown.length > 0 && shown.every(isPlain);
    },
  },
  {
    why: 'No note calls such a key a plain copy',
    matches: ({ path, older }) =>
      path.at(-1) === 'notes' && NUMBERED.test(sourceOf(older)) && sourceOf(older).includes(' in plain text '),
  },
  {
    why: "With strict or depth, an object's field that differs from its secret is refused, as in 0.4.0",
    matches: (finding) =>
      calls(finding, /strict|depth/) && says(finding, 'newer', FIELD_REFUSED) && wroteNothing(finding, 'newer'),
  },
  {
    why: 'A write that only creates an object leaves the secret below it alone',
    matches: (finding) => onlyCreates(finding) && (leavesSecret(finding) || isMismatchOfSecret(finding)),
  },
  {
    why: "A placeholder keeps its secret, whatever the object's field says",
    matches: (finding) => importsPlaceholder(finding) && leavesSecret(finding),
  },
  {
    why: 'A later secret of a similar name does not let a plain write replace a secret, as in 0.4.0',
    matches: (finding) =>
      says(finding, 'newer', OVERWRITE_REFUSED) &&
      wroteNothing(finding, 'newer') &&
      (keptSecret(finding, 'older') || wroteNothing(finding, 'older')) &&
      Object.values(finding.stored).filter(({ secret }) => secret).length > 1,
  },
];

const SINCE_0_4: readonly Reason[] = [
  MASK_IS_MARKED,
  {
    why: 'A diff masks a value that is named like a secret, and says so',
    matches: (finding) => {
      const { path, older, newer } = finding;
      if (path.at(-1) === 'stdout') return !maskedLines(newer, older).includes(null);
      return changeOf(finding, 'newer')?.['secret'] === true && !maskedPaths('', newer, older).includes(null);
    },
  },
  {
    why: 'A value for a secret is encrypted or left out, where 0.4.0 stored it in plain text or refused it',
    matches: (finding) => keptSecret(finding, 'newer') && lostSecrets(finding).every((key) => mayReplace(finding, key)),
  },
  {
    why: 'An import with a depth is accepted if no field of a plain object would replace a secret',
    matches: (finding) =>
      says(finding, 'older', FIELD_REFUSED) && lostSecrets(finding).every((key) => namesKey(finding, key)),
  },
  {
    why: 'Both refuse a write near a secret, in other words or for another of its faults',
    matches: (finding) =>
      (['older', 'newer'] as const).every((build) => says(finding, build, /"retry"|"code":[1-9]|"status":4/)) &&
      finding.path[0] !== 'settings' &&
      [
        FIELD_REFUSED,
        OVERWRITE_REFUSED,
        /SHADOWED|keys below|deletes the secret/,
        /(app|base)\/\S+ is at revision/,
      ].some((text) => says(finding, 'older', text)),
  },
];

/** Whether the newer stderr is the older one with more lines, each of which matches. */
function addsToStderr({ path, older, newer }: Finding, line: RegExp): boolean {
  const kept = String(newer)
    .split('\n')
    .filter((each) => !line.test(each));
  return path.at(-1) === 'stderr' && kept.join('\n') === older;
}

const SINCE_0_9: readonly Reason[] = [
  {
    why: 'A command warns of a name without settings, and of secrets that become plain text',
    matches: (finding) =>
      addsToStderr(
        finding,
        /^warning: (no settings under|there is no setting|\S+ is a section|the export has secrets)/,
      ),
  },
  {
    why: 'The rollback of a changed section or field as a key fails, and writes nothing',
    matches: (finding) =>
      calls(finding, /rollback/) &&
      says(finding, 'newer', /is a section, not a key|is part of the setting/) &&
      wroteNothing(finding, 'older'),
  },
];

/** By the release that this build is compared with. A new release starts without any. */
export const REASONS: Readonly<Record<string, readonly Reason[]>> = {
  '0.4.0': [...SINCE_0_4, ...SINCE_0_9],
  '0.5.0': [...SINCE_0_5, ...SINCE_0_9],
  ...Object.fromEntries(['0.6.0', '0.7.0', '0.8.0', '0.9.0'].map((version) => [version, SINCE_0_9])),
};

/** A transaction and a put with `previous` give no notes, so their effect must show the same. */
function keptSecret(finding: Finding, build: 'older' | 'newer'): boolean {
  const { older, newer } = finding.outcomes;
  if (!calls(finding, /^await (txn|kv\.put.*previous)/)) return says(finding, build, /kept secret/);
  return (
    !isDeepStrictEqual(older.settings, newer.settings) && Object.values(finding.stored).some(({ secret }) => secret)
  );
}

function leavesSecret(finding: Finding): boolean {
  const {
    outcomes,
    path: [part, key = ''],
    newer,
    stored,
  } = finding;
  if (!keptSecret(finding, 'older') || outcomes.newer.error !== undefined) return false;
  if (part === 'settings') return isDeepStrictEqual(newer, stored[key]);
  return says(finding, 'newer', /keeps its value/) || !says(finding, 'newer', /kept secret/);
}

const namesKey = ({ call }: Finding, key: string): boolean => sourceOf(call).includes(key.replace(/^\w+\//, ''));

/** Both builds refuse to create a secret that exists, and the newer one names the revision. */
const isMismatchOfSecret = (finding: Finding): boolean =>
  says(finding, 'newer', MISMATCH) && (says(finding, 'older', OVERWRITE_REFUSED) || isMismatchReworded(finding));

/** The message names the key with its namespace in one build, and without it in the other. */
const isMismatchReworded = ({ older, newer }: Finding): boolean =>
  MISMATCH.test(sourceOf(older)) &&
  sourceOf(older).replace(/(app|base)\//, '') === sourceOf(newer).replace(/(app|base)\//, '');

/** Whether the call writes this secret by name, or writes its field with nothing that guards the secret. */
function mayReplace(finding: Finding, key: string): boolean {
  if (says(finding, 'older', OVERWRITE_REFUSED)) return true;
  if (calls(finding, /strict/) || says(finding, 'older', FIELD_REFUSED)) return false;
  const source = /import\(await (\w+)\.export/.exec(sourceOf(finding.call))?.[1];
  if (importsPlaceholder(finding) && finding.stored[key.replace(/^\w+/, source ?? '')]?.secret) return false;
  // In a list of writes, the condition may be that of another key.
  return !onlyCreates(finding) || calls(finding, /\}, \{ key|^await txn/);
}
